internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension HTTPReply {
  /// The error message in the reply's JSON body, or nil if the body is not an API error.
  package var errorMessage: String? { ErrorReplyParser.read(body)?.message }
}

/// Parses the API's JSON error body:
/// `{"error":{"code","message","outcome","retryable","cause","leader":{…}}}`.
enum ErrorReplyParser {
  /// Returns nil if `body` is not an error document.
  static func read(_ body: [UInt8]) -> ClientError? {
    var scanner = JSONScanner(body)
    var found: ClientError?
    do throws(JSONError) {
      try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
        guard name == "error" else { return false }
        found = try error(&scanner)
        return true
      }
      try scanner.finish()
      return found
    } catch {
      return nil
    }
  }

  private static func error(_ scanner: inout JSONScanner) throws(JSONError) -> ClientError? {
    var code = ""
    var message = ""
    var outcome = ""
    var retryable = false
    var cause: String?
    var leader: LeaderHint?
    try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "code": code = try scanner.readString()
      case "message": message = try scanner.readString()
      case "outcome": outcome = try scanner.readString()
      case "retryable": retryable = try scanner.readBool()
      case "cause": cause = try scanner.readString()
      case "leader": leader = try leaderHint(&scanner)
      default: return false
      }
      return true
    }
    // A newer server may send unrecognized values. Treat such a code as `internalError` and such an
    // outcome as `unknown`, so that callers assume nothing about the request.
    let errorCode = ClientError.Code(rawValue: code) ?? .internalError
    return ClientError(
      errorCode, message.isEmpty ? "refused: \(code)" : message,
      outcome: ClientError.Outcome(rawValue: outcome) ?? .unknown, retryable: retryable,
      leader: leader,
      cause: cause.map(ClientError.Cause.init)
        ?? .init(inferredFromMessage: message, code: errorCode))
  }

  private static func leaderHint(_ scanner: inout JSONScanner) throws(JSONError) -> LeaderHint? {
    if try scanner.readNull() { return nil }
    var id: UInt64?
    var client: String?
    try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "id": id = try scanner.readUInt64()
      case "client": client = try scanner.readString()
      default: return false
      }
      return true
    }
    guard let id, let client else { return nil }
    return LeaderHint(id: NodeID(id), client: client)
  }
}
