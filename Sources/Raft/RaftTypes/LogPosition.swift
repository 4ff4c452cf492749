/// The term and index that identify a log entry. If two logs contain the same position, they are
/// identical up to it (§5.3, Log Matching). Acknowledgements and write completions always include
/// the term, because an entry of another term can overwrite an index (pitfall 13).
///
/// Positions are ordered by term and then by index, which is how elections compare logs (§5.4.1,
/// pitfall 9).
public struct LogPosition: Comparable, Hashable, Sendable, CustomStringConvertible {
  public let term: Term
  public let index: LogIndex

  @inlinable public init(term: Term, index: LogIndex) {
    self.term = term
    self.index = index
  }

  /// Just before the first entry: where an empty log ends.
  public static let origin = LogPosition(term: .zero, index: .zero)

  @inlinable public static func < (a: LogPosition, b: LogPosition) -> Bool {
    a.term != b.term ? a.term < b.term : a.index < b.index
  }
  public var description: String { "\(term)\(index)" }
}
