internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Which revision the store had when, to the second: what "ten minutes ago" means to a reader.
///
/// Each second of the log's time in which something was written has one entry, made when the second
/// is over. The first entry tells nothing of the revisions up to its own: they may be of any time
/// before.
struct MomentTable: StateTable {
  struct Moment: Sendable {
    let second: UInt64
    /// The last that was written in it.
    let revision: UInt64
  }

  static let name = TableName.moments
  static let version: UInt8 = 1

  private var moments = ChunkedQueue<Moment>()
  private(set) var stateHash: UInt64 = 0

  /// Notes the last revision of a second that is over, and lets go of what history does not reach.
  mutating func note(_ revision: Revision, in second: UInt64, oldest: Revision) {
    guard revision.number > moments.last?.revision ?? 0 else { return }
    append(Moment(second: second, revision: revision.number))
    for _ in 0..<2 where moments.count > 1 {
      guard moments[1].revision <= oldest.number || moments.count > Limits.moments,
        let first = moments.first
      else { return }
      stateHash &-= Self.hash(first)
      moments.removeFirst()
      moments.letGo(1)
    }
  }

  private mutating func append(_ moment: Moment) {
    moments.append(moment)
    stateHash &+= Self.hash(moment)
  }

  /// What the store was at the end of that second; nil: nobody knows any more.
  func last(until second: UInt64) -> Moment? {
    let count = places { $0.second <= second }
    return count == 0 ? nil : moments[count - 1]
  }

  /// When that revision was written. The present second is not over, and not here.
  func moment(of revision: Revision) -> Moment? {
    let place = places { $0.revision < revision.number }
    return place == 0 || place == moments.count ? nil : moments[place]
  }

  var newest: UInt64 { moments.last?.revision ?? UInt64.max }

  /// How many of the moments, which ascend, are as asked.
  private func places(where isBefore: (Moment) -> Bool) -> Int {
    var (low, high) = (0, moments.count)
    while low < high {
      let middle = (low + high) / 2
      if isBefore(moments[middle]) { low = middle + 1 } else { high = middle }
    }
    return low
  }

  private static func hash(_ moment: Moment) -> UInt64 {
    var hash = StateHash(seed: 11)
    hash.combine(moment.second)
    hash.combine(moment.revision)
    return hash.value
  }

  var itemCount: Int { moments.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    for moment in moments {
      body {
        $0.write(moment.second)
        $0.write(moment.revision)
      }
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(DecodingFault) {
    let moment = Moment(second: try reader.readUInt64(), revision: try reader.readUInt64())
    if let last = moments.last {
      guard last.second <= moment.second, last.revision < moment.revision else {
        throw .inconsistent("revision timestamps are out of order")
      }
    }
    append(moment)
  }
}
