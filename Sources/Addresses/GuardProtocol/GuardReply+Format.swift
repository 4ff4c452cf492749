internal import AddressModel
package import BinaryCodec
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

extension GuardReply {
  private enum WireTag: UInt8 {
    case ready = 1, unusable, claimed, refused, released, lost, announced, conflict
    case detected = 10
    case renewed, condition, backends, flows, flowCopyProblem, updated, draining, pinned,
      path, election
  }

  package var bytes: [UInt8] {
    var writer = ByteWriter(capacity: 64)
    writer.write(Limits.version)
    writer.write(kind.rawValue)
    switch self {
    case .ready(let statuses):
      precondition(statuses.count <= Limits.addresses, "GuardReply: \(statuses.count) addresses")
      writer.write(UInt8(statuses.count))
      for status in statuses { status.write(to: &writer) }
    case .unusable(let reason): writer.write(message: reason)
    case .claimed(let term), .released(let term), .draining(let term): writer.write(term.number)
    case .refused(let term, let rejection):
      writer.write(term.number)
      rejection.write(to: &writer)
    case .lost(let term, let loss):
      writer.write(term.number)
      writer.write(loss.code.rawValue)
    case .announced(let term, let at), .renewed(let term, let at):
      writer.write(term.number)
      writer.write(at.nanoseconds)
    case .detected(let user): writer.write(optional: user) { $0.write(raw: $1.bytes) }
    case .condition(let condition):
      writer.write(condition.kind.rawValue)
      writer.write(condition.status.rawValue)
      writer.write(message: condition.reason)
      writer.write(condition.observedAt.nanoseconds)
    case .backends(let backends, let at):
      precondition(backends.count <= Limits.targets, "GuardReply: \(backends.count) backends")
      writer.write(UInt32(backends.count))
      for backend in backends { backend.write(to: &writer) }
      writer.write(at.nanoseconds)
    case .path(let observation): observation.write(to: &writer)
    case .election(let view, let hello):
      writer.write(optional: view) { $1.write(to: &$0) }
      hello.write(to: &writer)
    case .flows(let chunk): writer.write(flowChunk: chunk)
    case .flowCopyProblem(let reason), .updated(let reason):
      writer.write(optional: reason) { $0.write(message: $1) }
    case .pinned(let record, let rejection):
      writer.write(optional: record) { $0.write(sized: $1.bytes) }
      writer.write(optional: rejection) { $0.write(message: $1) }
    case .conflict(let address, let hardware):
      address.write(to: &writer)
      writer.write(raw: hardware.bytes)
    }
    return writer.bytes
  }

  private var kind: WireTag {
    switch self {
    case .ready: .ready
    case .unusable: .unusable
    case .claimed: .claimed
    case .refused: .refused
    case .draining: .draining
    case .released: .released
    case .lost: .lost
    case .announced: .announced
    case .conflict: .conflict
    case .detected: .detected
    case .renewed: .renewed
    case .condition: .condition
    case .backends: .backends
    case .flows: .flows
    case .flowCopyProblem: .flowCopyProblem
    case .updated: .updated
    case .pinned: .pinned
    case .path: .path
    case .election: .election
    }
  }

  /// Decodes one packet. Throws if it is malformed.
  package init(packet: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(packet)
    try reader.expectVersion()
    let byte = try reader.readUInt8()
    guard let kind = WireTag(rawValue: byte) else { throw .unknown("reply", value: UInt64(byte)) }
    switch kind {
    case .ready:
      let count = Int(try reader.readUInt8())
      guard count <= Limits.addresses else {
        throw .tooLong(length: count, limit: Limits.addresses)
      }
      var statuses: [GuardedAddressStatus] = []
      for _ in 0..<count { statuses.append(try GuardedAddressStatus(from: &reader)) }
      self = .ready(statuses)
    case .unusable: self = .unusable(try reader.readText(limit: Limits.textBytes))
    case .claimed: self = .claimed(try reader.readTerm())
    case .refused: self = .refused(try reader.readTerm(), try AddressClaimRejection(from: &reader))
    case .draining: self = .draining(try reader.readTerm())
    case .released: self = .released(try reader.readTerm())
    case .lost: self = .lost(try reader.readTerm(), try AddressLossReason(from: &reader))
    case .announced:
      self = .announced(
        try reader.readTerm(), at: Instant(nanoseconds: try reader.readUInt64()))
    case .renewed:
      self = .renewed(try reader.readTerm(), until: Instant(nanoseconds: try reader.readUInt64()))
    case .condition: self = .condition(try HostCondition(from: &reader))
    case .backends:
      var backends: [BackendObservation] = []
      for _ in 0..<(try reader.readCount(limit: Limits.targets)) {
        backends.append(try BackendObservation(from: &reader))
      }
      self = .backends(backends, at: Instant(nanoseconds: try reader.readUInt64()))
    case .flows: self = .flows(Array(try reader.readSized(limit: FlowOverride.chunkBytes)))
    case .flowCopyProblem: self = .flowCopyProblem(try reader.readOptionalMessage())
    case .updated: self = .updated(rejection: try reader.readOptionalMessage())
    case .pinned:
      let record =
        try reader.readBool()
        ? PinRecord(decoding: reader.readSized(limit: Limits.packetBytes)) : nil
      self = .pinned(record, rejection: try reader.readOptionalMessage())
    case .path: self = .path(try PathObservation(from: &reader))
    case .election:
      let view = try reader.readBool() ? try SegmentView(from: &reader) : nil
      self = .election(view, try GuardHello(from: &reader))
    case .detected: self = .detected(try reader.readBool() ? try reader.readHardwareAddress() : nil)
    case .conflict:
      self = .conflict(try IPAddress(from: &reader), try reader.readHardwareAddress())
    }
    try reader.finish()
  }
}

extension HostCondition {
  fileprivate init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let (kindCode, statusCode) = (try reader.readUInt8(), try reader.readUInt8())
    guard let kind = Kind(rawValue: kindCode) else {
      throw .unknown("condition", value: UInt64(kindCode))
    }
    guard let status = Status(rawValue: statusCode) else {
      throw .unknown("status", value: UInt64(statusCode))
    }
    let reason = try reader.readText(limit: Limits.textBytes)
    self.init(kind, status, reason, at: Instant(nanoseconds: try reader.readUInt64()))
  }
}

extension GuardedAddressStatus {
  func write(to writer: inout ByteWriter) {
    writer.write(raw: hardware.bytes)
    switch tier {
    case .fence: writer.write(UInt8(1))
    case .lifetimeOnly(let reason):
      writer.write(UInt8(2))
      writer.write(message: reason)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let hardware = try reader.readHardwareAddress()
    let code = try reader.readUInt8()
    switch code {
    case 1: self.init(tier: .fence, hardware: hardware)
    case 2:
      let reason = try reader.readText(limit: Limits.textBytes)
      self.init(tier: .lifetimeOnly(reason), hardware: hardware)
    case _: throw .unknown("tier", value: UInt64(code))
    }
  }
}

extension AddressClaimRejection {
  func write(to writer: inout ByteWriter) {
    switch self {
    case .staleTerm(let known):
      writer.write(UInt8(1))
      writer.write(known.number)
    case .late: writer.write(UInt8(2))
    case .conflict(let hardware):
      writer.write(UInt8(3))
      writer.write(raw: hardware.bytes)
    case .unavailable(let reason):
      writer.write(UInt8(4))
      writer.write(message: reason)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 1: self = .staleTerm(known: try reader.readTerm())
    case 2: self = .late
    case 3: self = .conflict(try reader.readHardwareAddress())
    case 4: self = .unavailable(try reader.readText(limit: Limits.textBytes))
    case _: throw .unknown("refusal", value: UInt64(code))
    }
  }
}

extension AddressLossReason {
  enum WireTag: UInt8 { case carrier = 1, deleted, expired }

  var code: WireTag {
    switch self {
    case .carrier: .carrier
    case .deleted: .deleted
    case .expired: .expired
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let byte = try reader.readUInt8()
    guard let code = WireTag(rawValue: byte) else { throw .unknown("loss", value: UInt64(byte)) }
    switch code {
    case .carrier: self = .carrier
    case .deleted: self = .deleted
    case .expired: self = .expired
    }
  }
}
