/// The index of a log entry. The first entry has index 1 (§5.3).
public struct LogIndex: Comparable, Hashable, Sendable, CustomStringConvertible {
  public let number: UInt64

  @inlinable public init(_ number: UInt64) { self.number = number }

  /// The last index of an empty log.
  public static let zero = LogIndex(0)

  @inlinable public var next: LogIndex { LogIndex(number + 1) }
  /// The preceding index, saturating at `zero`.
  @inlinable public var previous: LogIndex { LogIndex(number == 0 ? 0 : number - 1) }

  @inlinable public static func < (a: LogIndex, b: LogIndex) -> Bool { a.number < b.number }
  @inlinable public static func + (a: LogIndex, count: Int) -> LogIndex {
    LogIndex(a.number + UInt64(count))
  }
  /// Returns `self - earlier`, or zero if `earlier` is greater.
  @inlinable public func distance(from earlier: LogIndex) -> Int {
    self > earlier ? Int(clamping: number - earlier.number) : 0
  }
  public var description: String { "#\(number)" }
}
