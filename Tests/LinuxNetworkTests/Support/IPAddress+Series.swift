import NetworkTypes

extension IPAddress {
  /// Distinct addresses in ascending order that differ from this one in the last two bytes.
  func series(_ count: Int) -> [IPAddress] {
    (1024..<1024 + count).compactMap {
      IPAddress(bytes: bytes.dropLast(2) + [UInt8($0 >> 8), UInt8($0 & 0xff)])
    }
  }
}
