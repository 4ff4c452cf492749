/// A CIDR block, such as `10.77.0.0/24`.
package struct IPNetwork: Hashable, Sendable, CustomStringConvertible {
  package let address: IPAddress
  /// The prefix length in bits.
  package let length: Int

  /// Returns nil if the prefix `length` is negative or exceeds the number of bits in the address.
  package init?(_ address: IPAddress, length: Int) {
    guard (0...address.bytes.count * 8).contains(length) else { return nil }
    self.address = address
    self.length = length
  }

  /// Parses CIDR notation such as `10.77.0.0/24`. A bare address is treated as /32 or /128.
  package init?(_ text: String) {
    let parts = text.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
    guard let address = parts.first.flatMap({ IPAddress(String($0)) }), parts.count <= 2 else {
      return nil
    }
    let length = parts.count == 2 ? Int(parts[1]) : address.bytes.count * 8
    guard let length else { return nil }
    self.init(address, length: length)
  }

  package var description: String { "\(address)/\(length)" }

  /// Whether the address lies in this network.
  package func contains(_ other: IPAddress) -> Bool {
    guard other.family == address.family else { return false }
    return (0..<length).allSatisfy { bit in
      let mask = UInt8(0x80) >> UInt8(bit % 8)
      return address.bytes[bit / 8] & mask == other.bytes[bit / 8] & mask
    }
  }
}
