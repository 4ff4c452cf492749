internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension HTTPReply {
  /// The message of the error document in its body, if there is one.
  package var errorMessage: String? { ErrorReply.read(body)?.message }
}

/// The API's error document: `{"error":{"code","message","outcome","retryable","leader":{…}}}`.
enum ErrorReply {
  /// Returns nil if `body` is not an error document.
  static func read(_ body: [UInt8]) -> ClientError? {
    var scanner = JSONScanner(body)
    var found: ClientError?
    do throws(JSONError) {
      try ReplyReader.members(&scanner) { name, scanner throws(JSONError) in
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
    var leader: LeaderHint?
    try ReplyReader.members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "code": code = try scanner.readString()
      case "message": message = try scanner.readString()
      case "outcome": outcome = try scanner.readString()
      case "retryable": retryable = try scanner.readBool()
      case "leader": leader = try hint(&scanner)
      default: return false
      }
      return true
    }
    // Unrecognized codes and outcomes map to the values that guarantee the least.
    let known = ClientError.Code(rawValue: code) ?? .internalError
    return ClientError(
      known, message.isEmpty ? "refused: \(code)" : message,
      outcome: ClientError.Outcome(rawValue: outcome) ?? .unknown, retryable: retryable,
      leader: leader, cause: ClientError.Cause(decoding: message, code: known))
  }

  private static func hint(_ scanner: inout JSONScanner) throws(JSONError) -> LeaderHint? {
    if try scanner.readNull() { return nil }
    var id: UInt64?
    var client: String?
    try ReplyReader.members(&scanner) { name, scanner throws(JSONError) in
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
