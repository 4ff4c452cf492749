public import BinaryCodec
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

extension ServiceAddress: BinaryCoded {
  /// The most addresses that a decoder accepts in a list.
  package static var maxCount: Int { Limits.services }

  public var encodedSize: Int {
    128 + name.utf8.count + 8 * nodes.count + (needsLevel4 ? options.encodedSize : 0)
  }

  /// A flag bit in the encoded policy byte. It is set if `ServiceAddressOptions` follow the other
  /// fields.
  private static let hasOptions: UInt8 = 0x80

  /// A hash of the whole definition (FNV-1a), for compare-and-swap. Never `absentVersion`.
  package var version: UInt64 {
    var writer = ByteWriter()
    write(to: &writer)
    return max(
      1, writer.bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 })
  }

  /// The version of an address that is not defined, or is being removed.
  package static let absentVersion: UInt64 = 0

  package var needsLevel4: Bool { options != ServiceAddressOptions() }

  package var needsLevel7: Bool { options.isQuorumOptional || hasExtendedChecks }

  private var hasExtendedChecks: Bool {
    switch check?.probe {
    case .process?: true
    case .program(_, let arguments)? where !arguments.isEmpty: true
    case .tcp?, .http?, .https?, .program?, nil: !options.extraProbes.isEmpty
    }
  }

  public func write(to writer: inout ByteWriter) {
    address.write(to: &writer)
    writer.write(text: name)
    writer.write(policy.code | (needsLevel4 ? Self.hasOptions : 0))
    writer.write(optional: interface) { $0.write(text: $1) }
    writer.write(UInt32(nodes.count))
    for node in nodes { writer.write(node.number) }
    writer.write(optional: check) { $1.write(to: &$0) }
    writer.write(optional: hook) { $0.write(text: $1) }
    writer.write(optional: failback) { $0.write($1.nanoseconds) }
    writer.write(optional: apart) { $0.write(text: $1) }
    if needsLevel4 { options.write(to: &writer) }
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let address = try IPAddress(from: &reader)
    let name = try reader.readText(limit: Limits.name)
    let code = try reader.readUInt8()
    guard let policy = Policy.allCases.first(where: { $0.code == code & ~Self.hasOptions }) else {
      throw .unknown(Policy.codeName, value: UInt64(code))
    }
    self.init(address, name: name, policy: policy)
    interface = try reader.readOptionalText()
    for _ in 0..<(try reader.readCount(limit: Limits.nodes)) {
      nodes.append(NodeID(try reader.readUInt64()))
    }
    check = try reader.readBool() ? try HealthCheck(from: &reader) : nil
    hook = try reader.readOptionalText()
    failback = try reader.readBool() ? TimeSpan(nanoseconds: try reader.readUInt64()) : nil
    apart = try reader.readOptionalText()
    guard code & Self.hasOptions != 0 else { return }
    options = try ServiceAddressOptions(from: &reader)
    // Reject an encoding that sets the `hasOptions` bit although every option has its default
    // value. Such a command would pass the feature level check in a cluster below level 4. Older
    // nodes there reject the bit as an unknown policy, so this node must reject it too, or the
    // replicas would diverge.
    guard needsLevel4 else { throw .unknown(Policy.codeName, value: UInt64(code)) }
  }
}

extension HealthCheck {
  func write(to writer: inout ByteWriter) {
    probe.write(to: &writer)
    writer.write(interval.nanoseconds)
    writer.write(timeout.nanoseconds)
    writer.write(rise)
    writer.write(fall)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(try Probe(from: &reader))
    interval = TimeSpan(nanoseconds: try reader.readUInt64())
    timeout = TimeSpan(nanoseconds: try reader.readUInt64())
    rise = try reader.readUInt8()
    fall = try reader.readUInt8()
  }
}

extension HealthCheck.Probe {
  private enum ProbeWireTag {
    static let tcp: UInt8 = 1
    static let http: UInt8 = 2
    static let program: UInt8 = 3
    static let https: UInt8 = 4
    static let programWithArguments: UInt8 = 5
    static let process: UInt8 = 6
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .tcp(let address, let port):
      writer.write(ProbeWireTag.tcp)
      address.write(to: &writer)
      writer.write(port)
    case .http(let address, let port, let path), .https(let address, let port, let path):
      if case .https = self {
        writer.write(ProbeWireTag.https)
      } else {
        writer.write(ProbeWireTag.http)
      }
      address.write(to: &writer)
      writer.write(port)
      writer.write(text: path)
    case .program(let name, let arguments):
      writer.write(arguments.isEmpty ? ProbeWireTag.program : ProbeWireTag.programWithArguments)
      writer.write(text: name)
      if !arguments.isEmpty { writer.write(UInt32(arguments.count)) }
      for argument in arguments { writer.write(text: argument) }
    case .process(let name):
      writer.write(ProbeWireTag.process)
      writer.write(text: name)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case ProbeWireTag.tcp:
      let address = try IPAddress(from: &reader)
      self = .tcp(address, port: try reader.readUInt16())
    case ProbeWireTag.http, ProbeWireTag.https:
      let address = try IPAddress(from: &reader)
      let port = try reader.readUInt16()
      let path = try reader.readText(limit: Limits.name)
      let probe = code == ProbeWireTag.http ? Self.http : Self.https
      self = probe(address, port, path)
    case ProbeWireTag.program: self = .program(try reader.readText(limit: Limits.name))
    case ProbeWireTag.programWithArguments:
      let name = try reader.readText(limit: Limits.name)
      var arguments: [String] = []
      for _ in 0..<(try reader.readCount(limit: Limits.checkArguments)) {
        arguments.append(try reader.readText(limit: Limits.name))
      }
      // An empty list would pass the level check, although older nodes reject the tag.
      guard !arguments.isEmpty else { throw .unknown("check", value: UInt64(code)) }
      self = .program(name, arguments: arguments)
    case ProbeWireTag.process: self = .process(try reader.readText(limit: Limits.name))
    default: throw .unknown("check", value: UInt64(code))
    }
  }
}

extension AddressAssignment {
  func write(to writer: inout ByteWriter) {
    writer.write(number)
    writer.write(node.number)
    writer.write(runID)
    writer.write(releaseDelay.nanoseconds)
    writer.write(since.milliseconds)
    reason.write(downtime: downtime, to: &writer)
    let flags = UInt8((isRevoked ? 1 : 0) | (retired == nil ? 0 : 2) | (pin == nil ? 0 : 4))
    writer.write(token == nil ? flags : flags | 8)
    retired?.write(to: &writer)
    pin?.write(to: &writer)
    if let token { writer.write(token) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let number = try reader.readUInt64()
    let node = NodeID(try reader.readUInt64())
    let incarnation = try reader.readUInt64()
    let releaseDelay = try TimeSpan(releaseDelayFrom: &reader)
    let since = LogTime(milliseconds: try reader.readUInt64())
    let (reason, downtime) = try AssignmentReason.readWithDowntime(from: &reader)
    self.init(
      number: number, node: node, runID: incarnation, releaseDelay: releaseDelay, since: since,
      reason: reason)
    self.downtime = downtime
    let flags = try reader.readUInt8()
    guard flags <= 15 else { throw .unknown("flag", value: UInt64(flags)) }
    isRevoked = flags & 1 != 0
    if flags & 2 != 0 { retired = try RetiredSettings(from: &reader) }
    if flags & 4 != 0 { pin = try AddressPin(from: &reader) }
    if flags & 8 != 0 { token = try reader.readUInt64() }
  }
}

extension AssignmentReason {
  func write(downtime: TimeSpan?, to writer: inout ByteWriter) {
    write(flag: downtime != nil, to: &writer)
    if let downtime { writer.write(downtime.nanoseconds) }
  }

  static func readWithDowntime(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> (AssignmentReason, TimeSpan?) {
    let (reason, hasDowntime) = try readWithFlag(from: &reader)
    return (reason, hasDowntime ? TimeSpan(nanoseconds: try reader.readUInt64()) : nil)
  }
}

extension TimeSpan {
  init(releaseDelayFrom reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(nanoseconds: try reader.readUInt64())
    guard self <= Limits.serviceReleaseDelay else {
      throw .inconsistent("an address assignment has an expiry time above the limit")
    }
  }
}

extension ServiceAddressEntry: BinaryCoded {
  package var encodedSize: Int { 64 + service.encodedSize + 25 * past.count }

  package func write(to writer: inout ByteWriter) {
    service.write(to: &writer)
    writer.write(optional: hold) { $1.write(to: &$0) }
    writer.write(optional: requestedHolder) { $0.write($1.number) }
    writer.write(UInt8((isLeaving ? 1 : 0) | (roster == nil ? 0 : 2)))
    roster?.write(to: &writer)
    writer.write(UInt32(past.count))
    for assignment in past {
      writer.write(assignment.node.number)
      assignment.reason.write(downtime: assignment.downtime, to: &writer)
      writer.write(assignment.from.milliseconds)
      writer.write(assignment.until.milliseconds)
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let service = try ServiceAddress(from: &reader)
    let assignment = try reader.readBool() ? try AddressAssignment(from: &reader) : nil
    let requestedNode = try reader.readBool() ? NodeID(try reader.readUInt64()) : nil
    let flags = try reader.readUInt8()
    guard flags <= 3 else { throw .unknown("flag", value: UInt64(flags)) }
    let roster = flags & 2 != 0 ? try SegmentRoster(from: &reader) : nil
    var past: [PastAddressAssignment] = []
    for _ in 0..<(try reader.readCount(limit: Limits.pastAssignments)) {
      let node = NodeID(try reader.readUInt64())
      let (reason, downtime) = try AssignmentReason.readWithDowntime(from: &reader)
      let from = LogTime(milliseconds: try reader.readUInt64())
      let until = LogTime(milliseconds: try reader.readUInt64())
      past.append(
        PastAddressAssignment(
          node: node, reason: reason, from: from, until: until, downtime: downtime))
    }
    self.init(service, past: past)
    self.hold = assignment
    self.requestedHolder = requestedNode
    (self.isLeaving, self.roster) = (flags & 1 != 0, roster)
  }
}

extension ByteReader {
  mutating func readOptionalText() throws(BinaryDecodingError) -> String? {
    try readBool() ? try readText(limit: Limits.name) : nil
  }
}
