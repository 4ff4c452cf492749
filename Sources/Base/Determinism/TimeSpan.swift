/// A non-negative duration in nanoseconds, up to 584 years.
///
/// It fits in one machine word, unlike the standard library's 128-bit `Duration`, because the Raft
/// core adds and compares times for every event.
public struct TimeSpan: Comparable, Hashable, Sendable {
  public let nanoseconds: UInt64

  @inlinable public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

  public static let zero = TimeSpan(nanoseconds: 0)
  /// Creates a duration from nanoseconds. The factory methods for larger units below trap if the
  /// duration exceeds 584 years.
  @inlinable public static func nanoseconds(_ n: UInt64) -> TimeSpan { TimeSpan(nanoseconds: n) }
  @inlinable public static func microseconds(_ n: UInt64) -> TimeSpan {
    TimeSpan(nanoseconds: n * 1000)
  }
  @inlinable public static func milliseconds(_ n: UInt64) -> TimeSpan {
    TimeSpan(nanoseconds: n * 1_000_000)
  }
  @inlinable public static func seconds(_ n: UInt64) -> TimeSpan {
    TimeSpan(nanoseconds: n * 1_000_000_000)
  }

  /// Whole milliseconds, rounded down.
  @inlinable public var milliseconds: UInt64 { nanoseconds / 1_000_000 }

  @inlinable public static func < (a: TimeSpan, b: TimeSpan) -> Bool {
    a.nanoseconds < b.nanoseconds
  }
  @inlinable public static func + (a: TimeSpan, b: TimeSpan) -> TimeSpan {
    TimeSpan(nanoseconds: a.nanoseconds + b.nanoseconds)
  }
  @inlinable public static func * (a: TimeSpan, factor: UInt64) -> TimeSpan {
    TimeSpan(nanoseconds: a.nanoseconds * factor)
  }
  @inlinable public static func / (a: TimeSpan, divisor: UInt64) -> TimeSpan {
    TimeSpan(nanoseconds: a.nanoseconds / divisor)
  }
}
