internal import BinaryCodec

/// A token as a dictionary key. A lookup compares it with other clients' tokens, so the comparison
/// does not stop at the first difference.
struct TokenText: Hashable {
  let bytes: Bytes

  func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }

  static func == (a: TokenText, b: TokenText) -> Bool {
    guard a.bytes.count == b.bytes.count else { return false }
    return a.bytes.withUnsafeBytes { a in
      b.bytes.withUnsafeBytes { b in
        var difference: UInt8 = 0
        for index in 0..<a.count { difference |= a[index] ^ b[index] }
        return difference == 0
      }
    }
  }
}
