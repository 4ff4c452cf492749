public import BinaryCodec

/// What a client, or the leader, asks of the leases.
public enum LeaseOperation: Hashable, Sendable {
  /// A new lease of so many milliseconds; with `id` nil the store names it.
  case grant(id: LeaseID?, timeToLive: UInt64)
  /// Each of them lives its whole time once more from now on. One entry carries what came together.
  case renew([LeaseID])
  /// Ends it now, and deletes its keys.
  case revoke(LeaseID)
  /// The leader's own: the leases' clock has come so far, in milliseconds, and these have ended by
  /// it. What was renewed before this in the log lives on.
  case pass(clock: UInt64, ended: [LeaseID])
}

/// A lease as an answer shows it.
public struct LeaseView: Hashable, Sendable {
  public let id: LeaseID
  /// The whole time that a renewal gives it, in milliseconds.
  public let timeToLive: UInt64
  /// Milliseconds that are left of it now.
  public let left: UInt64
  /// Its keys, in their order; empty unless they were asked for.
  public let keys: [Bytes]

  public init(id: LeaseID, timeToLive: UInt64, left: UInt64, keys: [Bytes] = []) {
    self.id = id
    self.timeToLive = timeToLive
    self.left = left
    self.keys = keys
  }
}

extension LeaseOperation {
  private enum Code {
    static let grant: UInt8 = 1
    static let renew: UInt8 = 2
    static let revoke: UInt8 = 3
    static let pass: UInt8 = 4
  }

  var encodedSize: Int {
    switch self {
    case .grant: 18
    case .revoke: 9
    case .renew(let leases): 5 + 8 * leases.count
    case .pass(_, let leases): 13 + 8 * leases.count
    }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .grant(let id, let timeToLive):
      writer.write(Code.grant)
      writer.write(id?.number ?? 0)
      writer.write(timeToLive)
    case .renew(let leases):
      writer.write(Code.renew)
      leases.write(to: &writer)
    case .revoke(let lease):
      writer.write(Code.revoke)
      writer.write(lease.number)
    case .pass(let clock, let leases):
      writer.write(Code.pass)
      writer.write(clock)
      leases.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    switch code {
    case Code.grant:
      let id = try reader.readUInt64()
      self = .grant(id: id == 0 ? nil : LeaseID(id), timeToLive: try reader.readUInt64())
    case Code.renew: self = .renew(try [LeaseID](from: &reader))
    case Code.revoke: self = .revoke(LeaseID(try reader.readUInt64()))
    case Code.pass:
      self = .pass(clock: try reader.readUInt64(), ended: try [LeaseID](from: &reader))
    default: throw .unknown("lease operation", value: UInt64(code))
    }
  }
}

extension LeaseView {
  var encodedSize: Int { 28 + keys.reduce(0) { $0 + 4 + $1.count } }

  func write(to writer: inout ByteWriter) {
    writer.write(id.number)
    writer.write(timeToLive)
    writer.write(left)
    writer.write(UInt32(keys.count))
    for key in keys { writer.write(sized: key) }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let id = LeaseID(try reader.readUInt64())
    let timeToLive = try reader.readUInt64()
    let left = try reader.readUInt64()
    var keys: [Bytes] = []
    for _ in 0..<(try reader.readUInt32()) {
      keys.append(try reader.readSized(limit: Limits.bytes))
    }
    self.init(id: id, timeToLive: timeToLive, left: left, keys: keys)
  }
}

extension [LeaseID] {
  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for lease in self { writer.write(lease.number) }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    self = []
    for _ in 0..<(try reader.readCount(limit: Limits.leases)) {
      append(LeaseID(try reader.readUInt64()))
    }
  }
}
