public import BinaryCodec
internal import RaftTypes

extension ClientError: BinaryCoded {
  public var encodedSize: Int { 32 + message.utf8.count + (leader?.client.utf8.count ?? 0) }

  public func write(to writer: inout ByteWriter) {
    code.write(to: &writer)
    outcome.write(to: &writer)
    writer.write(retryable)
    writer.write(text: message)
    writer.write(optional: leader) {
      $0.write($1.id.number)
      $0.write(text: $1.client)
    }
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try Code(from: &reader)
    let outcome = try Outcome(from: &reader)
    let retryable = try reader.readBool()
    let message = try reader.readText(limit: Limits.text)
    var leader: LeaderHint?
    if try reader.readBool() {
      leader = LeaderHint(
        id: NodeID(try reader.readUInt64()), client: try reader.readText(limit: Limits.text))
    }
    self.init(
      code, message, outcome: outcome, retryable: retryable, leader: leader,
      cause: Cause(inferredFromMessage: message, code: code))
  }
}

extension ClientError.Code: ByteCodedEnum {
  package static let codeName = "error code"

  package var code: UInt8 {
    switch self {
    case .notLeader: 1
    case .noQuorum: 2
    case .timeout: 3
    case .overloaded: 4
    case .diskFull: 5
    case .starting: 6
    case .stopping: 7
    case .transferring: 8
    case .transferFailed: 9
    case .connectionLost: 10
    case .tooLarge: 11
    case .badRequest: 12
    case .notFound: 13
    case .compareFailed: 14
    case .compacted: 15
    case .futureRevision: 16
    case .sessionExpired: 17
    case .leaseNotFound: 18
    case .methodNotAllowed: 19
    case .internalError: 20
    case .changeUnderWay: 21
    case .memoryFull: 22
    case .leaseExists: 23
    case .locked: 24
    case .lockLost: 25
    case .notANumber: 26
    case .operationDiffers: 27
    case .settled: 28
    case .unauthenticated: 29
    case .permissionDenied: 30
    case .alreadyExists: 31
    case .quotaExceeded: 32
    }
  }
}

extension ClientError.Outcome: ByteCodedEnum {
  package static let codeName = "error outcome"

  package var code: UInt8 {
    switch self {
    case .notApplied: 1
    case .applied: 2
    case .unknown: 3
    }
  }
}
