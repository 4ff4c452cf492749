extension IPAddress: CustomStringConvertible {
  /// Parses an IPv4 address in strict dotted decimal without leading zeros (RFC 6943 §3.1.1), or an
  /// IPv6 address (RFC 4291 §2.2). Returns nil if the text has a port, prefix length, zone or
  /// whitespace, or is otherwise invalid.
  public init?(_ text: String) {
    let text = Array(text.utf8)
    if let bytes = Self.parseIPv4(text[...]) {
      self.init(.v4, bytes)
    } else if let bytes = Self.parseIPv6(text[...]) {
      self.init(.v6, bytes)
    } else {
      return nil
    }
  }

  /// The canonical text form (RFC 5952): `10.77.0.100`, `2001:db8::1`, `::ffff:10.0.0.1`.
  public var description: String {
    switch family {
    case .v4: Self.decimal(bytes[...])
    case .v6: Self.canonical(bytes)
    }
  }

  // MARK: Parsing

  private static func parseIPv4(_ text: ArraySlice<UInt8>) -> [UInt8]? {
    let parts = text.split(
      separator: UInt8(ascii: "."), maxSplits: 4, omittingEmptySubsequences: false)
    guard parts.count == 4 else { return nil }
    var bytes: [UInt8] = []
    for part in parts {
      guard (1...3).contains(part.count), part.count == 1 || part.first != UInt8(ascii: "0")
      else { return nil }
      var value = 0
      for digit in part {
        guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
        value = value * 10 + Int(digit - UInt8(ascii: "0"))
      }
      guard let byte = UInt8(exactly: value) else { return nil }
      bytes.append(byte)
    }
    return bytes
  }

  private static func parseIPv6(_ text: ArraySlice<UInt8>) -> [UInt8]? {
    let colon = UInt8(ascii: ":")
    let gap = text.indices.dropLast().first { text[$0] == colon && text[$0 + 1] == colon }
    guard let gap else {
      let groups = groups(text, endsAddress: true)
      return groups?.count == 16 ? groups : nil
    }
    // Parse the groups before and after the `::`. A second `::` needs no separate check, because it
    // produces an empty group, which fails to parse.
    guard
      let head = groups(text[..<gap], endsAddress: false),
      let tail = groups(text[(gap + 2)...], endsAddress: true), head.count + tail.count <= 14
    else { return nil }
    return head + [UInt8](repeating: 0, count: 16 - head.count - tail.count) + tail
  }

  /// Parses colon-separated groups. Only the last group of the address may be dotted decimal.
  private static func groups(_ text: ArraySlice<UInt8>, endsAddress: Bool) -> [UInt8]? {
    if text.isEmpty { return [] }
    let parts = text.split(
      separator: UInt8(ascii: ":"), maxSplits: 8, omittingEmptySubsequences: false)
    guard parts.count <= 8 else { return nil }
    var bytes: [UInt8] = []
    for (index, part) in parts.enumerated() {
      if index == parts.count - 1, endsAddress, let ipv4Bytes = parseIPv4(part) {
        bytes += ipv4Bytes
        continue
      }
      guard let group = group(part) else { return nil }
      bytes += [UInt8(group >> 8), UInt8(group & 0xff)]
    }
    return bytes.count <= 16 ? bytes : nil
  }

  private static func group(_ text: ArraySlice<UInt8>) -> UInt16? {
    guard (1...4).contains(text.count) else { return nil }
    var value: UInt16 = 0
    for digit in text {
      switch digit {
      case UInt8(ascii: "0")...UInt8(ascii: "9"): value = value << 4 | UInt16(digit - 0x30)
      case UInt8(ascii: "a")...UInt8(ascii: "f"): value = value << 4 | UInt16(digit - 0x57)
      case UInt8(ascii: "A")...UInt8(ascii: "F"): value = value << 4 | UInt16(digit - 0x37)
      default: return nil
      }
    }
    return value
  }

  // MARK: Formatting

  private static func decimal(_ bytes: ArraySlice<UInt8>) -> String {
    bytes.map { String($0) }.joined(separator: ".")
  }

  private static func canonical(_ bytes: [UInt8]) -> String {
    // RFC 5952 §5: IPv4-mapped addresses end in dotted decimal.
    if bytes[..<10].allSatisfy({ $0 == 0 }), bytes[10] == 0xff, bytes[11] == 0xff {
      return "::ffff:" + decimal(bytes[12...])
    }
    let groups = stride(from: 0, to: 16, by: 2).map {
      UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1])
    }
    let hexGroups = groups.map { String($0, radix: 16) }
    guard let gap = longestGap(groups) else { return hexGroups.joined(separator: ":") }
    return hexGroups[..<gap.lowerBound].joined(separator: ":") + "::"
      + hexGroups[gap.upperBound...].joined(separator: ":")
  }

  /// Returns the zero groups to abbreviate as `::`, which are the longest sequence of at least two.
  /// If several sequences are equally long, returns the first (RFC 5952 §4.2).
  private static func longestGap(_ groups: [UInt16]) -> Range<Int>? {
    var longest: Range<Int>?
    var start = 0
    for index in 0...groups.count where index == groups.count || groups[index] != 0 {
      if index - start > max(1, longest?.count ?? 0) { longest = start..<index }
      start = index + 1
    }
    return longest
  }
}
