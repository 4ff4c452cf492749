internal import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Returns the newest `limit` puts and deletions in a range, each with its time and author.
  /// Keys that the caller may not read are left out.
  /// - Parameter revision: The newest revision to include, or nil for the current one.
  public func history(
    of range: KeyRange, through revision: Revision? = nil, limit: Int = 20
  ) async throws(ClientError) -> KeyHistoryPage {
    var (result, cursor) = (KeyHistoryPage(), String?.none)
    repeat {
      var url = URLBuilder("/v1/history")
      url.add(range)
      url.add("limit", UInt64(clamping: min(limit - result.entries.count, Limits.historyPage)))
      if let revision { url.add("revision", revision.number) }
      if let cursor { url.add("cursor", cursor) }
      let earlier = result.entries
      (result, cursor) = try await read(HTTPRequest(.get, url.text), JSONReplyParser.history).0
      result.entries = earlier + result.entries
    } while cursor != nil && result.entries.count < limit
    return result
  }
}

extension JSONReplyParser {
  fileprivate static func history(_ scanner: inout JSONScanner) throws(JSONError)
    -> (KeyHistoryPage, String?)
  {
    var (page, cursor) = (KeyHistoryPage(), String?.none)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "changes": page.entries = try array(&scanner, of: historyEntry)
      case "more": page.more = try scanner.readBool()
      case "partial": page.isPartial = try scanner.readBool()
      case "compacted": page.compacted = Revision(try scanner.readUInt64())
      case "cursor": cursor = try scanner.readString()
      default: return false
      }
      return true
    }
    return (page, cursor)
  }

  private static func historyEntry(_ scanner: inout JSONScanner) throws(JSONError)
    -> KeyHistoryEntry
  {
    var (time, user, isRemoved, isExpiry) = (LogTime?.none, String?.none, false, false)
    let item = try keyValue(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "time_ms": time = LogTime(milliseconds: try scanner.readUInt64())
      case "user": user = try scanner.readNull() ? nil : try scanner.readString()
      case "user_removed": isRemoved = try scanner.readBool()
      case "lease_expired": isExpiry = try scanner.readBool()
      default: return false
      }
      return true
    }
    let author = user.map { RevisionAuthor.user($0, isRemoved: isRemoved) }
    return KeyHistoryEntry(item, time: time, author: author ?? (isExpiry ? .leaseExpiry : .unknown))
  }
}
