import BinaryCodec
import RaftTypes
import WriteAheadLog

@testable import ClusterAdmin
@testable import Epochs
@testable import kvctl

/// Builds in-memory disk contents for disaster recovery tests.
enum RecoveryFixtures {
  static let cluster = ClusterID(0xC1, epoch: 3)

  static func member(_ id: UInt64) -> Member {
    Member(
      id: NodeID(id), incarnation: DiskIncarnation(0xD0 + id), peerAddress: "h\(id):1",
      clientAddress: "h\(id):2")
  }

  static func membership(_ ids: [UInt64]) -> Membership { Membership(voters: ids.map(member)) }

  static func position(_ term: UInt64, _ index: UInt64) -> LogPosition {
    LogPosition(term: Term(term), index: LogIndex(index))
  }

  /// Entry 1 is the genesis of `voters`, all others are commands that name their position.
  static func entry(_ term: UInt64, _ index: UInt64, _ voters: [UInt64]) -> Entry {
    let payload: Payload =
      index == 1
      ? .genesis(cluster, membership(voters)) : .command(Bytes("\(term).\(index)".utf8))
    return Entry(
      position: position(term, index), logTime: LogTime(milliseconds: 1000 * index),
      payload: payload)
  }

  static func snapshot(
    _ term: UInt64, _ index: UInt64, _ voters: [UInt64] = [1, 2, 3]
  ) -> SnapshotFile {
    let descriptor = SnapshotDescriptor(
      position: position(term, index), logTime: LogTime(milliseconds: 1000 * index),
      membership: membership(voters), cluster: cluster, stateHash: index)
    return SnapshotFile(descriptor: descriptor, path: "snapshots/\(index)", size: 100)
  }

  /// - Parameters:
  ///   - terms: The terms of the entries after `base`, in order.
  ///   - faulty: The indexes of entries with corrupt bodies.
  ///   - changes: Membership entries by index.
  static func replica(
    _ node: UInt64, _ terms: [UInt64], from base: LogPosition = .origin,
    faulty: Set<UInt64> = [], snapshots: [SnapshotFile] = [], voters: [UInt64] = [1, 2, 3],
    changes: [UInt64: Membership] = [:], cluster: ClusterID = cluster,
    disk: UInt64? = nil, hardState: HardState? = .blank, isTruncated: Bool = false
  ) -> SurvivingReplica {
    let slots = terms.enumerated().map { offset, term -> LogSlot in
      let index = base.index.number + UInt64(offset) + 1
      if faulty.contains(index) { return .faulty(position(index == 1 ? 0 : term, index)) }
      var entry = entry(index == 1 ? 0 : term, index, voters)
      if let change = changes[index] {
        entry = Entry(
          position: entry.position, logTime: entry.logTime, payload: .membership(change))
      }
      return .entry(entry)
    }
    let identity = DiskIdentity(
      cluster: cluster, node: NodeID(node),
      incarnation: DiskIncarnation(disk ?? 0xD0 + node))
    return SurvivingReplica(
      directory: "n\(node)",
      contents: LogContents(
        identity: identity, ballot: hardState, snapshots: snapshots, base: base, slots: slots,
        isLogCut: isTruncated))
  }
}
