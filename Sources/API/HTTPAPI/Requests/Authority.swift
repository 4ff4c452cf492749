/// A host and its port, as the fields Host and Origin name them.
enum Authority: Hashable, Sendable {
  /// What most clients on one machine say, told without memory of its own. Port 0: none is named.
  case v4(UInt32, port: UInt16)
  /// Anything else, in lower case.
  case text([UInt8])

  init(_ text: Span<UInt8>) { self = Self.v4(text) ?? .text(text.array.map(Self.lowercase)) }

  /// The page that a browser says it acts for: `scheme://authority`, or `null` for one without a
  /// name.
  init(origin: Span<UInt8>) {
    guard let colon = origin.firstIndex(of: UInt8(ascii: ":")), colon + 3 <= origin.count else {
      self = .text([])
      return
    }
    self.init(origin.extracting((colon + 3)..<origin.count))
  }

  private static func lowercase(_ byte: UInt8) -> UInt8 { 0x41...0x5a ~= byte ? byte | 0x20 : byte }

  private static func v4(_ text: Span<UInt8>) -> Authority? {
    var (address, part) = (UInt32(0), UInt32(0))
    var (digits, dots, at) = (0, 0, 0)
    while at < text.count, text[at] != UInt8(ascii: ":") {
      if text[at] == UInt8(ascii: ".") {
        guard digits > 0, dots < 3 else { return nil }
        address = address << 8 | part
        (part, digits, dots) = (0, 0, dots + 1)
      } else {
        guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= text[at] else { return nil }
        (part, digits) = (part * 10 + UInt32(text[at] - UInt8(ascii: "0")), digits + 1)
        guard part < 256 else { return nil }
      }
      at += 1
    }
    guard digits > 0, dots == 3 else { return nil }
    address = address << 8 | part
    guard at < text.count else { return .v4(address, port: 0) }
    let port = text.extracting((at + 1)..<text.count).decimal.flatMap { UInt16(exactly: $0) }
    return port.map { .v4(address, port: $0) }
  }

  /// The host alone; nil for an address.
  var name: String? {
    guard case .text(let bytes) = self else { return nil }
    // An IPv6 address stands in brackets.
    if bytes.first == UInt8(ascii: "["), bytes.contains(UInt8(ascii: "]")) { return nil }
    var host = bytes.prefix { $0 != UInt8(ascii: ":") }
    // The root of all names may be written out.
    if host.last == UInt8(ascii: ".") { host.removeLast() }
    return String(decoding: host, as: UTF8.self)
  }
}
