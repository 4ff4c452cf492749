/// A duration as people write it: a number and an optional unit, such as `500ms`, `1.5h` or `30`.
///
/// Each caller decides which numbers it accepts and what a missing unit means.
package struct DurationText: Sendable {
  /// The suffixes `ms`, `s`, `m`, `h` and `d`. The raw value is the length in milliseconds.
  package enum Unit: UInt64, Sendable {
    case milliseconds = 1
    case seconds = 1000
    case minutes = 60_000
    case hours = 3_600_000
    case days = 86_400_000
  }

  /// The text before the unit, not yet validated.
  package let number: ArraySlice<UInt8>
  package let unit: Unit?

  package init(_ text: ArraySlice<UInt8>) {
    switch text.last {
    case UInt8(ascii: "s"):
      unit = text.dropLast().last == UInt8(ascii: "m") ? .milliseconds : .seconds
    case UInt8(ascii: "m"): unit = .minutes
    case UInt8(ascii: "h"): unit = .hours
    case UInt8(ascii: "d"): unit = .days
    case _: unit = nil
    }
    number = text.dropLast(unit == nil ? 0 : unit == .milliseconds ? 2 : 1)
  }

  package init(_ text: some StringProtocol) { self.init(Array(text.utf8)[...]) }

  /// The numeric part as an integer, or nil unless it consists of decimal digits and fits in 64
  /// bits.
  package var integer: UInt64? {
    guard !number.isEmpty else { return nil }
    var value: UInt64 = 0
    for byte in number {
      let digit = UInt64(byte &- UInt8(ascii: "0"))
      guard digit <= 9, value <= (.max - digit) / 10 else { return nil }
      value = value * 10 + digit
    }
    return value
  }

  /// The numeric part as a floating-point value, allowing a sign, fraction and exponent. Nil if it
  /// is not a number.
  package var real: Double? { Double(String(decoding: number, as: UTF8.self)) }

  /// The duration in milliseconds; nil unless the number is an integer and the result fits 64 bits.
  package func milliseconds(defaultUnit: Unit) -> UInt64? {
    guard let integer else { return nil }
    let product = integer.multipliedReportingOverflow(by: (unit ?? defaultUnit).rawValue)
    return product.overflow ? nil : product.partialValue
  }
}
