import Glibc

/// How many rounds, seeds or steps a repetitive test runs. Every assertion, including a coverage
/// floor, must hold at both lengths.
package enum TestLength {
  private static let isLong = getenv("QUOIN_LONG_TESTS") != nil

  /// Returns `long` if QUOIN_LONG_TESTS is set, and `short` otherwise.
  package static func choose<Value>(_ short: Value, long: Value) -> Value { isLong ? long : short }
}
