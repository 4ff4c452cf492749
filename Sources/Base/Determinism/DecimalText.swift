/// A number without a sign or an exponent, such as `2` or `1.5`, in exact arithmetic.
enum DecimalText {
  static func isPart(_ byte: UInt8) -> Bool { byte &- 48 <= 9 || byte == UInt8(ascii: ".") }

  /// The number times `factor`, rounded down. Nil if it is invalid or does not fit 64 bits.
  static func value(_ text: ArraySlice<UInt8>, times factor: UInt64) -> (UInt64, isExact: Bool)? {
    let parts = text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    guard parts.count <= 2, !parts.contains(where: \.isEmpty), text.allSatisfy(isPart),
      let digits = UInt64(String(decoding: parts.joined(), as: UTF8.self)),
      parts.count == 1 || parts[1].count <= 19
    else { return nil }
    let divisor = parts.dropFirst().joined().reduce(UInt128(1)) { power, _ in power * 10 }
    let product = UInt128(digits) * UInt128(factor)
    return UInt64(exactly: product / divisor).map { ($0, product % divisor == 0) }
  }
}
