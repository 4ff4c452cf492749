import Determinism

extension Instant {
  /// A deadline that has always passed.
  static let immediately = Instant(nanoseconds: 0)
}
