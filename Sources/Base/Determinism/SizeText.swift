/// A number of bytes as people and tools write it, such as `800MiB`, `1.5Gi` or `2GB`. A unit that
/// ends in B without an i is decimal. The others are binary, `2G` too.
package enum SizeText {
  /// Nil unless the text is a number with an optional unit, of at most a pebibyte.
  package static func bytes(_ text: String) -> UInt64? {
    let number = Array(text.utf8.prefix(while: DecimalText.isPart))
    let unit = String(decoding: text.utf8.dropFirst(number.count), as: UTF8.self)
    guard
      let factor = factor(of: unit.count > 1 && unit.first == " " ? unit.dropFirst() : unit[...]),
      let (bytes, isExact) = DecimalText.value(number[...], times: factor),
      isExact || factor > 1, bytes <= 1 << 50
    else { return nil }
    return bytes
  }

  private static func factor(of unit: Substring) -> UInt64? {
    if unit == "" || unit == "B" { return 1 }
    guard let index = ["K", "M", "G", "T"].firstIndex(of: unit == "kB" ? "K" : unit.prefix(1)),
      ["", "i", "iB", "B"].contains(unit.dropFirst())
    else { return nil }
    let base: UInt64 = unit.dropFirst() == "B" ? 1000 : 1024
    return (0...index).reduce(1) { power, _ in power * base }
  }

  /// Returns an error message if `text` has no unit and is so small that one was probably
  /// forgotten.
  package static func doubt(about text: String) -> String? {
    guard let number = UInt64(text), (1..<1 << 16).contains(number) else { return nil }
    return "\(number) needs a unit, such as \(number)B or \(number)MiB"
  }

  /// Formats a size in the largest binary unit that represents it exactly.
  package static func exact(_ bytes: UInt64) -> String {
    let power = bytes == 0 ? 0 : min(4, bytes.trailingZeroBitCount / 10)
    return "\(bytes >> (10 * power))" + ["", "KiB", "MiB", "GiB", "TiB"][power]
  }
}
