internal import ArgumentParser
internal import Glibc
internal import RaftTypes

/// A past time on the command line: `10 minutes ago`, `2h`, `14:05` or `2026-12-01 14:05`. A
/// trailing `Z` means UTC.
struct PointInTime: CustomStringConvertible, Sendable {
  let time: LogTime

  /// Parses the value of `--at`.
  @Sendable static func option(_ text: String) throws -> PointInTime {
    try PointInTime(text, now: Glibc.time(nil))
  }

  /// - Parameter now: The current Unix time, in seconds.
  init(_ text: String, now: time_t) throws(ValidationError) {
    let plain = text.split(separator: " ").joined(separator: " ")
    guard let seconds = Self.ago(plain).map({ now - $0 }) ?? Self.date(plain, now: now),
      seconds >= 0
    else {
      throw ValidationError(
        "specify a time such as '10 minutes ago', 14:05, or '2026-12-01 14:05', with Z for UTC")
    }
    guard seconds <= now else {
      let example = LogTime(milliseconds: UInt64(max(0, now - 86_400)) * 1000).utc.prefix(10)
      throw ValidationError(
        "that time is in the future; for an earlier day, include the date, as in '\(example) "
          + "14:05'")
    }
    time = LogTime(milliseconds: UInt64(seconds) * 1000)
  }

  var description: String { time.utc }

  /// Parses a relative time such as `90s`, `10 min` or `2 hours ago` into seconds.
  private static func ago(_ text: String) -> time_t? {
    if text == "now" { return 0 }
    let words = text.hasSuffix(" ago") ? text.dropLast(4) : Substring(text)
    let digits = words.prefix { ("0"..."9").contains($0) }
    guard let number = time_t(digits), number < 1_000_000_000 else { return nil }
    switch words.dropFirst(digits.count).drop(while: { $0 == " " }) {
    case "s", "sec", "second", "seconds": return number
    case "m", "min", "minute", "minutes": return number * 60
    case "h", "hour", "hours": return number * 3600
    case "d", "day", "days": return number * 86_400
    default: return nil
    }
  }

  /// Parses an absolute time, in the local time zone unless it ends with `Z` or `UTC`.
  private static func date(_ text: String, now: time_t) -> time_t? {
    let zone = ["Z", " UTC", "+0000"].first(where: text.hasSuffix)
    var words = text.dropLast(zone?.count ?? 0).split { $0 == " " || $0 == "T" }
    // A time without a date is today's.
    var (fields, today) = (tm(), now)
    if zone != nil { gmtime_r(&today, &fields) } else { localtime_r(&today, &fields) }
    (fields.tm_hour, fields.tm_min, fields.tm_sec, fields.tm_isdst) = (0, 0, 0, -1)
    if let date = words.first.flatMap({ numbers($0, separator: "-", count: 3...3) }) {
      guard 1970...9999 ~= date[0], 1...12 ~= date[1], 1...31 ~= date[2] else { return nil }
      (fields.tm_year, fields.tm_mon, fields.tm_mday) = (date[0] - 1900, date[1] - 1, date[2])
      words.removeFirst()
    } else if words.isEmpty {
      return nil
    }
    if let word = words.first {
      guard let time = numbers(word, separator: ":", count: 2...3), words.count == 1,
        0...23 ~= time[0], time[1...].allSatisfy({ 0...59 ~= $0 })
      else { return nil }
      (fields.tm_hour, fields.tm_min) = (time[0], time[1])
      fields.tm_sec = time.count > 2 ? time[2] : 0
    }
    return zone == nil ? mktime(&fields) : timegm(&fields)
  }

  private static func numbers(
    _ text: Substring, separator: Character, count: ClosedRange<Int>
  ) -> [Int32]? {
    let parts = text.split(separator: separator, omittingEmptySubsequences: false)
    let numbers = parts.compactMap { $0.first == "+" ? nil : Int32($0) }
    return numbers.count == parts.count && count ~= parts.count ? numbers : nil
  }
}
