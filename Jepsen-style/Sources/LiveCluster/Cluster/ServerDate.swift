internal import Glibc

/// What time a node believes it is, by the Date header of its answers (RFC 9110, section 6.6.1).
enum ServerDate {
  /// Seconds that the node's clock is ahead of ours, to the second, within half a day; nil when it
  /// does not answer within a second.
  static func offset(in response: RawRequest.Reply?) -> Int? {
    guard let reply = response?.head.lowercased(),
      let line = reply.firstRange(of: "\r\ndate: "),
      let theirs = secondOfDay(reply[line.upperBound...].prefix(29))
    else { return nil }
    let day = 86_400
    let difference = (theirs - time(nil) % day + day) % day
    return difference > day / 2 ? difference - day : difference
  }

  /// Of `Sun, 06 Nov 1994 08:49:37 GMT`.
  static func secondOfDay(_ date: Substring) -> Int? {
    let words = date.split(separator: " ")
    guard words.count >= 5 else { return nil }
    let parts = words[4].split(separator: ":").compactMap { Int($0) }
    return parts.count == 3 ? parts[0] * 3600 + parts[1] * 60 + parts[2] : nil
  }
}
