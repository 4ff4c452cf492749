/// Formats numbers for display, without Foundation.
package enum NumberFormat {
  /// Formats an integer with thousands separators, such as `1,234,567`.
  package static func grouped(_ number: some BinaryInteger) -> String {
    let digits = Array(String(number))
    var text = ""
    for (index, digit) in digits.enumerated() {
      let remaining = digits.count - index
      if index > 0, remaining % 3 == 0, digits[index - 1] != "-" { text.append(",") }
      text.append(digit)
    }
    return text
  }

  /// Formats a count with its noun: `1 key`, `1,000 keys`.
  package static func counted(_ number: some BinaryInteger, _ noun: String) -> String {
    "\(grouped(number)) \(noun)\(number == 1 ? "" : "s")"
  }

  /// Formats a state hash as sixteen hex digits, as in JSON, so that hashes can be compared as
  /// text.
  package static func hash(_ number: UInt64) -> String {
    let digits = String(number, radix: 16)
    return String(repeating: "0", count: 16 - digits.utf8.count) + digits
  }

  /// Formats a number rounded to `places` decimal places.
  package static func fixed(_ number: Double, _ places: Int) -> String {
    guard number.isFinite, abs(number) < 1e15 else { return "-" }
    var scale = 1.0
    for _ in 0..<places { scale *= 10 }
    let scaled = Int64((abs(number) * scale).rounded())
    let sign = number < 0 && scaled > 0 ? "-" : ""
    guard places > 0 else { return sign + String(scaled) }
    let fraction = String(scaled % Int64(scale))
    let padding = String(repeating: "0", count: places - fraction.utf8.count)
    return "\(sign)\(scaled / Int64(scale)).\(padding)\(fraction)"
  }

  /// Formats a duration in seconds, minutes or hours, such as `1.5 s`, `2.0 min` or `3.0 h`.
  package static func seconds(_ seconds: Double) -> String {
    if seconds >= 5400 { return "\(fixed(seconds / 3600, 1)) h" }
    if seconds >= 90 { return "\(fixed(seconds / 60, 1)) min" }
    return "\(fixed(seconds, seconds < 10 ? 1 : 0)) s"
  }

  /// A duration in its two largest units: `45s`, `12m5s`, `3h20m` or `41d7h`.
  package static func age(milliseconds: UInt64) -> String {
    let seconds = milliseconds / 1000
    if seconds >= 86_400 { return "\(seconds / 86_400)d\(seconds / 3600 % 24)h" }
    if seconds >= 3600 { return "\(seconds / 3600)h\(seconds / 60 % 60)m" }
    if seconds >= 60 { return "\(seconds / 60)m\(seconds % 60)s" }
    return "\(seconds)s"
  }

  /// Formats a latency in µs, ms or s, depending on its magnitude.
  package static func latency(_ nanoseconds: UInt64) -> String {
    let value = Double(nanoseconds)
    if value >= 1e9 { return "\(fixed(value / 1e9, 2)) s" }
    if value >= 1e6 { return "\(fixed(value / 1e6, 2)) ms" }
    return "\(fixed(value / 1e3, 0)) µs"
  }

  /// Formats a byte count in binary units up to GiB, such as `512 B` or `1.5 KiB`.
  package static func bytes(_ count: UInt64) -> String {
    let value = Double(count)
    if count >= 1 << 30 { return "\(fixed(value / 1_073_741_824, 1)) GiB" }
    if count >= 1 << 20 { return "\(fixed(value / 1_048_576, 1)) MiB" }
    if count >= 1 << 10 { return "\(fixed(value / 1024, 1)) KiB" }
    return "\(count) B"
  }
}
