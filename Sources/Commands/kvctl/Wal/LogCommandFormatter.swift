internal import BinaryCodec
internal import ClientProtocol

/// Summarizes the command in a log entry in one line.
enum LogCommandFormatter {
  static func summary(_ bytes: Bytes) -> String {
    guard let command = try? Command(decoding: bytes) else { return "of an unknown kind" }
    switch command.operation {
    case .put(let put): return "put \(short(put.key)), value of \(put.value.count) bytes"
    case .delete(let delete): return "delete \(text(delete.range))"
    case .transaction(let transaction):
      return
        "transaction of \(transaction.compare.count) comparisons, "
        + "\(transaction.success.count) success and \(transaction.failure.count) failure "
        + "operations"
    case .raiseRevision(let revision): return "raise the revision to \(revision.number)"
    case .compact(let revision): return "compact before \(revision.number)"
    case .session: return "session"
    case .lease: return "lease"
    case .add: return "add"
    case .release: return "release"
    case .putFor: return "put with a TTL"
    case .settle: return "settle"
    case .service: return "address"
    case .auth: return "users and roles"
    case .quota(let quota): return "quota of \(quota.prefix.quotedPrefix)"
    }
  }

  private static func text(_ range: KeyRange) -> String {
    switch range.end {
    case .single: short(range.start)
    case .before(let end): "\(short(range.start)) up to \(short(end))"
    case .unbounded: "\(short(range.start)) and all later keys"
    }
  }

  private static func short(_ key: Bytes) -> String {
    key.count <= 80 ? EscapedText.string(key) : EscapedText.string(key.prefix(80)) + "…"
  }
}
