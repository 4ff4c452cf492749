/// A duration as people write it: a number and an optional unit, such as `500ms`, `1.5h` or `30`.
/// Several may follow each other, as in `1m30s`.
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

  /// The duration in milliseconds; nil unless that is a whole number of 64 bits. Only an integer
  /// may lack a unit.
  package func milliseconds(defaultUnit: Unit) -> UInt64? {
    guard let integer else { return sum }
    let product = integer.multipliedReportingOverflow(by: (unit ?? defaultUnit).rawValue)
    return product.overflow ? nil : product.partialValue
  }

  /// Parses a compound duration such as `1m30s` into milliseconds. The units must be descending.
  private var sum: UInt64? {
    var (rest, total) = (self, UInt64(0))
    while let unit = rest.unit {
      let count = rest.number.reversed().prefix(while: DecimalText.isPart).count
      guard
        let (term, isExact) = DecimalText.value(rest.number.suffix(count), times: unit.rawValue),
        isExact, term <= .max - total
      else { return nil }
      total += term
      guard count < rest.number.count else { return total }
      rest = DurationText(rest.number.dropLast(count))
      guard rest.unit?.rawValue ?? 0 > unit.rawValue else { return nil }
    }
    return nil
  }

  /// Like `milliseconds`, but a single number may be any floating-point value.
  package func realMilliseconds(defaultUnit: Unit) -> Double? {
    real.map { $0 * Double((unit ?? defaultUnit).rawValue) } ?? sum.map { Double($0) }
  }
}
