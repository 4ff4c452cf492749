package import BinaryCodec
internal import RaftTypes

extension ClientCall: BinaryCoded {
  private enum WireTag {
    static let write: UInt8 = 1
    static let read: UInt8 = 2
    static let transferLeadership: UInt8 = 3
    static let takeSnapshot: UInt8 = 4
    static let clusterStatus: UInt8 = 5
    static let changeMembership: UInt8 = 6
    static let membership: UInt8 = 7
    static let raiseLevel: UInt8 = 8
    static let watch: UInt8 = 9
    static let awaitChange: UInt8 = 10
    static let stateQuery: UInt8 = 11
    /// Marks an authenticated call: this tag is followed by the encoded caller, then by the request
    /// with its own tag.
    static let withCaller: UInt8 = 12
    static let serviceAddresses: UInt8 = 32
  }

  package var encodedSize: Int {
    let callerSize = caller.map { 1 + $0.encodedSize } ?? 0
    return callerSize + requestSize
  }

  private var requestSize: Int {
    switch request {
    case .write(let command): 18 + command.count
    case .read(let query, _): 15 + query.encodedSize
    case .transferLeadership, .takeSnapshot, .clusterStatus, .membership, .raiseLevel: 23
    case .changeMembership(let change): 15 + change.encodedSize
    case .examine(let stateQuery, _): 15 + stateQuery.encodedSize
    case .services: 256
    case .watch(let query): 40 + query.range.encodedSize
    case .awaitChange(let query, _): 23 + query.encodedSize
    }
  }

  package func write(to writer: inout ByteWriter) {
    writer.write(timeoutMilliseconds)
    writer.write(optional: minIndex) { $0.write($1.number) }
    if let caller {
      writer.write(WireTag.withCaller)
      caller.write(to: &writer)
    }
    switch request {
    case .write(let command):
      writer.write(WireTag.write)
      writer.write(sized: command)
    case .read(let query, let consistency):
      writer.write(WireTag.read)
      writer.write(consistency.rawValue)
      query.write(to: &writer)
    case .transferLeadership(let node):
      writer.write(WireTag.transferLeadership)
      writer.write(optional: node) { $0.write($1.number) }
    case .takeSnapshot: writer.write(WireTag.takeSnapshot)
    case .clusterStatus: writer.write(WireTag.clusterStatus)
    case .changeMembership(let change):
      writer.write(WireTag.changeMembership)
      change.write(to: &writer)
    case .membership: writer.write(WireTag.membership)
    case .examine(let addressRequest, let consistency):
      writer.write(WireTag.stateQuery)
      writer.write(consistency.rawValue)
      addressRequest.write(to: &writer)
    case .watch(let query):
      writer.write(WireTag.watch)
      query.write(to: &writer)
    case .awaitChange(let query, let after):
      writer.write(WireTag.awaitChange)
      query.write(to: &writer)
      writer.write(after.number)
    case .services(let addressRequest):
      writer.write(WireTag.serviceAddresses)
      addressRequest.write(to: &writer)
    case .raiseLevel(let level):
      writer.write(WireTag.raiseLevel)
      writer.write(optional: level) { $0.write($1.number) }
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let timeout = try reader.readUInt32()
    let minIndex = try reader.readBool() ? LogIndex(try reader.readUInt64()) : nil
    var code = try reader.readUInt8()
    var caller: Caller?
    if code == WireTag.withCaller {
      caller = try Caller(from: &reader)
      code = try reader.readUInt8()
    }
    self.init(
      try Self.readRequest(code, from: &reader), minIndex: minIndex,
      timeoutMilliseconds: timeout, caller: caller)
  }

  private static func readConsistency(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> Consistency {
    let code = try reader.readUInt8()
    guard let consistency = Consistency(rawValue: code) else {
      throw .unknown("consistency", value: UInt64(code))
    }
    return consistency
  }

  private static func readRequest(
    _ code: UInt8, from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> ClientRequest {
    switch code {
    case WireTag.write: return .write(try reader.readSized(limit: Limits.bytes))
    case WireTag.read:
      let consistency = try readConsistency(from: &reader)
      return .read(try RangeQuery(from: &reader), consistency)
    case WireTag.stateQuery:
      let consistency = try readConsistency(from: &reader)
      return .examine(try StateQuery(from: &reader), consistency)
    case WireTag.transferLeadership:
      return .transferLeadership(
        to: try reader.readBool() ? NodeID(try reader.readUInt64()) : nil)
    case WireTag.takeSnapshot: return .takeSnapshot
    case WireTag.clusterStatus: return .clusterStatus
    case WireTag.changeMembership: return .changeMembership(try MembershipChange(from: &reader))
    case WireTag.membership: return .membership
    case WireTag.watch: return .watch(try WatchQuery(from: &reader))
    case WireTag.awaitChange:
      let query = try RangeQuery(from: &reader)
      return .awaitChange(query, after: Revision(try reader.readUInt64()))
    case WireTag.raiseLevel:
      return .raiseLevel(to: try reader.readBool() ? FeatureLevel(try reader.readUInt8()) : nil)
    case WireTag.serviceAddresses: return .services(try ServiceAddressRequest(from: &reader))
    default: throw .unknown("request", value: UInt64(code))
    }
  }
}
