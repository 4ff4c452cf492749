/// A number of bytes as people write it, such as `800MiB` or `2G`. All units are binary.
package enum SizeText {
  /// Nil unless the text is a whole number with an optional unit, of at most a pebibyte.
  package static func bytes(_ text: String) -> UInt64? {
    let digits = text.prefix { $0.isASCII && $0.isNumber }
    let unit = text.dropFirst(digits.count)
    let units = [[""], ["K", "KiB"], ["M", "MiB"], ["G", "GiB"], ["T", "TiB"]]
    guard let number = UInt64(digits),
      let power = units.firstIndex(where: { $0.contains("\(unit)") }),
      number <= 1 << (50 - 10 * power)
    else { return nil }
    return number << (10 * power)
  }

  /// The shortest text that `bytes` reads back exactly.
  package static func exact(_ bytes: UInt64) -> String {
    let power = bytes == 0 ? 0 : min(4, bytes.trailingZeroBitCount / 10)
    return "\(bytes >> (10 * power))" + ["", "KiB", "MiB", "GiB", "TiB"][power]
  }
}
