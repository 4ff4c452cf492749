/// The host and port in a Host or Origin header.
enum URIAuthority: Hashable, Sendable {
  /// An IPv4 literal, the common case, stored without allocating. The port is 0 if absent.
  case v4(UInt32, port: UInt16)
  /// Any other host and port, lowercased.
  case text([UInt8])

  init(_ text: Span<UInt8>) { self = Self.v4(text) ?? .text(text.array.map(Self.lowercase)) }

  /// Parses an Origin header: `scheme://authority`, or `null` for an opaque origin.
  init(origin: Span<UInt8>) {
    guard let colon = origin.firstIndex(of: UInt8(ascii: ":")), colon + 3 <= origin.count else {
      self = .text([])
      return
    }
    self.init(origin.extracting((colon + 3)..<origin.count))
  }

  private static func lowercase(_ byte: UInt8) -> UInt8 { 0x41...0x5a ~= byte ? byte | 0x20 : byte }

  private static func v4(_ text: Span<UInt8>) -> URIAuthority? {
    var (address, part) = (UInt32(0), UInt32(0))
    var (digits, dots, offset) = (0, 0, 0)
    while offset < text.count, text[offset] != UInt8(ascii: ":") {
      if text[offset] == UInt8(ascii: ".") {
        guard digits > 0, dots < 3 else { return nil }
        address = address << 8 | part
        (part, digits, dots) = (0, 0, dots + 1)
      } else {
        guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= text[offset] else { return nil }
        (part, digits) = (part * 10 + UInt32(text[offset] - UInt8(ascii: "0")), digits + 1)
        guard part < 256 else { return nil }
      }
      offset += 1
    }
    guard digits > 0, dots == 3 else { return nil }
    address = address << 8 | part
    guard offset < text.count else { return .v4(address, port: 0) }
    let port = text.extracting((offset + 1)..<text.count).decimal.flatMap { UInt16(exactly: $0) }
    return port.map { .v4(address, port: $0) }
  }

  /// The host name without the port, or nil for an IP address.
  var name: String? {
    guard case .text(let bytes) = self else { return nil }
    // An IPv6 literal is enclosed in brackets.
    if bytes.first == UInt8(ascii: "["), bytes.contains(UInt8(ascii: "]")) { return nil }
    var host = bytes.prefix { $0 != UInt8(ascii: ":") }
    // Strip the trailing dot of a fully qualified name.
    if host.last == UInt8(ascii: ".") { host.removeLast() }
    return String(decoding: host, as: UTF8.self)
  }
}
