/// A point on one node's monotonic clock, in nanoseconds since a node-local origin.
///
/// Deterministic modules never read a clock; every input carries its timestamp. Production uses
/// CLOCK_BOOTTIME, which keeps counting during suspend (a lease must not survive a suspend,
/// clock_gettime(2)). Simulation uses virtual time.
public struct Instant: Comparable, Hashable, Sendable {
  /// Nanoseconds since the clock's origin.
  public let nanoseconds: UInt64

  @inlinable public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

  /// Later than every instant that can occur.
  public static let distantFuture = Instant(nanoseconds: .max)

  @inlinable public static func < (a: Instant, b: Instant) -> Bool {
    a.nanoseconds < b.nanoseconds
  }
  /// Saturates at `distantFuture`.
  @inlinable public static func + (a: Instant, span: TimeSpan) -> Instant {
    let (sum, overflow) = a.nanoseconds.addingReportingOverflow(span.nanoseconds)
    return overflow ? .distantFuture : Instant(nanoseconds: sum)
  }
  /// The time elapsed since `earlier`, or zero if `earlier` is later than this instant.
  @inlinable public func since(_ earlier: Instant) -> TimeSpan {
    TimeSpan(nanoseconds: self > earlier ? nanoseconds - earlier.nanoseconds : 0)
  }
}
