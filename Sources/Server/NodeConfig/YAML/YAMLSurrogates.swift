/// Gets the surrogate pairs of JSON, such as `\ud842\udfb7`, past libyaml, which rejects them.
///
/// They are escapes only between double quotes, and only the parser knows where those are. So a
/// private-use character stands in for the two `\u` of each pair until the scalar's style is known.
struct YAMLSurrogates {
  private static let marker: Unicode.Scalar = "\u{10FFFD}"
  private static let escape = Array(#"\u"#.utf8)

  /// The text for the parser.
  let text: String
  private let isMarked: Bool

  init(hidingIn original: String) {
    let bytes = Array(original.utf8)
    var (hidden, index) = ([UInt8](), 0)
    while index < bytes.count {
      let rest = bytes[index...]
      if rest.starts(with: Self.escape), rest.dropFirst(6).starts(with: Self.escape),
        case (let high, let low) = (rest.dropFirst(2).prefix(4), rest.dropFirst(8).prefix(4)),
        Self.scalar(high, low) != nil
      {
        for half in [high, low] { hidden += Array(Self.marker.utf8) + half }
        index += 12
      } else {
        // The second of two backslashes starts no escape.
        let count = rest.starts(with: #"\\"#.utf8) ? 2 : 1
        hidden += rest.prefix(count)
        index += count
      }
    }
    isMarked = hidden.count != bytes.count && !original.unicodeScalars.contains(Self.marker)
    text = isMarked ? String(decoding: hidden, as: UTF8.self) : original
  }

  func restore(_ value: String, _ style: YAMLNode.Style) -> String {
    guard isMarked else { return value }
    var parts = value.unicodeScalars.split(separator: Self.marker, omittingEmptySubsequences: false)
      .map { Array(String($0).utf8) }[...]
    var restored = parts.removeFirst()
    while let high = parts.popFirst() {
      guard let low = parts.first, let scalar = Self.scalar(high[...], low.prefix(4)) else {
        // This marker came from an escape in the original text, not from a surrogate pair.
        restored += Array(Self.marker.utf8) + high
        continue
      }
      let pieces =
        style == .doubleQuoted
        ? [Array(scalar.utf8), Array(low.dropFirst(4))] : [Self.escape, high, Self.escape, low]
      restored += pieces.joined()
      parts.removeFirst()
    }
    return String(decoding: restored, as: UTF8.self)
  }

  private static func scalar(_ high: ArraySlice<UInt8>, _ low: ArraySlice<UInt8>) -> Unicode.Scalar?
  {
    let units = [high, low].compactMap { UInt16(String(decoding: $0, as: UTF8.self), radix: 16) }
    guard high.count == 4, units.count == 2, UTF16.isLeadSurrogate(units[0]),
      UTF16.isTrailSurrogate(units[1])
    else { return nil }
    return String(decoding: units, as: UTF16.self).unicodeScalars.first
  }
}
