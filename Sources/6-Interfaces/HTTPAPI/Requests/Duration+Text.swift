internal import BinaryCodec

extension Duration {
  /// Milliseconds of a span as people write it: `30s`, `500ms`, `5m`, `1h`, `2d`; a number alone is
  /// milliseconds. Nil for anything else.
  static func milliseconds(_ text: Bytes) -> UInt64? {
    let digits = text.prefix { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }
    guard let number = Decimal.read(digits) else { return nil }
    let unit: UInt64
    switch String(decoding: text[digits.endIndex...], as: UTF8.self) {
    case "", "ms": unit = 1
    case "s": unit = 1000
    case "m": unit = 60_000
    case "h": unit = 3_600_000
    case "d": unit = 86_400_000
    default: return nil
    }
    let (product, isTooLarge) = number.multipliedReportingOverflow(by: unit)
    return isTooLarge ? nil : product
  }
}
