internal import Glibc

/// Reads a node's wall clock from the Date header of its responses (RFC 9110, section 6.6.1).
enum HTTPDateHeader {
  /// Returns how many seconds the node's clock is ahead of the local clock, within ±12 hours, or
  /// nil if there is no Date header.
  static func offset(in response: RawHTTPRequest.Reply?) -> Int? {
    guard let reply = response?.head.lowercased(),
      let line = reply.firstRange(of: "\r\ndate: "),
      let serverTime = secondOfDay(reply[line.upperBound...].prefix(29))
    else { return nil }
    let day = 86_400
    let difference = (serverTime - time(nil) % day + day) % day
    return difference > day / 2 ? difference - day : difference
  }

  /// Returns the seconds since midnight of a date such as `Sun, 06 Nov 1994 08:49:37 GMT`.
  static func secondOfDay(_ date: Substring) -> Int? {
    let fields = date.split(separator: " ")
    guard fields.count >= 5 else { return nil }
    let parts = fields[4].split(separator: ":").compactMap { Int($0) }
    return parts.count == 3 ? parts[0] * 3600 + parts[1] * 60 + parts[2] : nil
  }
}
