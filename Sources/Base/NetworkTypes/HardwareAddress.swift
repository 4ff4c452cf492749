/// A six-byte Ethernet MAC address.
package struct HardwareAddress: Hashable, Comparable, Sendable, CustomStringConvertible {
  /// The six bytes of the MAC address.
  package let bytes: [UInt8]

  /// Returns nil unless `bytes` has exactly six elements.
  package init?(bytes: some Sequence<UInt8>) {
    self.bytes = Array(bytes)
    if self.bytes.count != 6 { return nil }
  }

  /// Parses `aa:bb:cc:dd:ee:ff`, case-insensitively. Returns nil for any other format.
  package init?(_ text: String) {
    let parts = text.split(separator: ":", maxSplits: 6, omittingEmptySubsequences: false)
    guard parts.count == 6, parts.allSatisfy({ $0.utf8.count == 2 }) else { return nil }
    var bytes: [UInt8] = []
    for part in parts {
      guard part.utf8.first != UInt8(ascii: "+"), let byte = UInt8(part, radix: 16) else {
        return nil
      }
      bytes.append(byte)
    }
    self.bytes = bytes
  }

  package static func < (a: Self, b: Self) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }

  package var description: String {
    bytes.map { byte in
      let digits = String(byte, radix: 16)
      return byte < 16 ? "0" + digits : digits
    }.joined(separator: ":")
  }
}
