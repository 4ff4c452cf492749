public import BinaryCodec

/// An operation on leases, proposed by a client or the leader.
public enum LeaseOperation: Hashable, Sendable {
  /// Grants a lease of `timeToLive` milliseconds. If `id` is nil, the store chooses the ID.
  case grant(id: LeaseID?, timeToLive: UInt64)
  /// Resets each lease to its full TTL. Concurrent renewals are batched into one log entry.
  case renew([LeaseID])
  /// Revokes the lease and deletes its keys.
  case revoke(LeaseID)
  /// Advances the replicated clock that measures lease TTLs to `clock` milliseconds, and expires
  /// the leases listed in `ended`. A listed lease survives if its renewal reached the log before
  /// this entry. Only the leader proposes this operation.
  case pass(clock: UInt64, ended: [LeaseID])
}

/// A lease as reported to clients.
public struct LeaseView: Hashable, Sendable {
  public let id: LeaseID
  /// The granted TTL, in milliseconds.
  public let timeToLive: UInt64
  /// The remaining TTL, in milliseconds.
  public let left: UInt64
  /// The attached keys in ascending order. Empty unless requested.
  public let keys: [Bytes]

  public init(id: LeaseID, timeToLive: UInt64, left: UInt64, keys: [Bytes] = []) {
    self.id = id
    self.timeToLive = timeToLive
    self.left = left
    self.keys = keys
  }
}

extension LeaseOperation {
  private enum WireTag {
    static let grant: UInt8 = 1
    static let renew: UInt8 = 2
    static let revoke: UInt8 = 3
    static let expire: UInt8 = 4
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
      writer.write(WireTag.grant)
      writer.write(id?.number ?? 0)
      writer.write(timeToLive)
    case .renew(let leases):
      writer.write(WireTag.renew)
      leases.write(to: &writer)
    case .revoke(let lease):
      writer.write(WireTag.revoke)
      writer.write(lease.number)
    case .pass(let clock, let leases):
      writer.write(WireTag.expire)
      writer.write(clock)
      leases.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.grant:
      let id = try reader.readUInt64()
      self = .grant(id: id == 0 ? nil : LeaseID(id), timeToLive: try reader.readUInt64())
    case WireTag.renew: self = .renew(try [LeaseID](from: &reader))
    case WireTag.revoke: self = .revoke(LeaseID(try reader.readUInt64()))
    case WireTag.expire:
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

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let id = LeaseID(try reader.readUInt64())
    let timeToLive = try reader.readUInt64()
    let remaining = try reader.readUInt64()
    var keys: [Bytes] = []
    for _ in 0..<(try reader.readCount(limit: Limits.pageItems)) {
      keys.append(try reader.readSized(limit: Limits.bytes))
    }
    self.init(id: id, timeToLive: timeToLive, left: remaining, keys: keys)
  }
}

extension [LeaseID] {
  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for lease in self { writer.write(lease.number) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self = []
    for _ in 0..<(try reader.readCount(limit: Limits.leases)) {
      append(LeaseID(try reader.readUInt64()))
    }
  }
}
