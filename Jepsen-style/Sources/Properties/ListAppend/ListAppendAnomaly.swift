public import Histories

/// A violation of strict serializability in a list-append history.
public struct ListAppendAnomaly: Sendable {
  /// Anomaly types, as named in Adya's thesis (1999, chapter 3) and Elle (Kingsbury and Alvaro,
  /// VLDB 2020).
  public enum Kind: String, Hashable, Sendable, CaseIterable {
    /// A transaction does not see its own appends, or sees two states of one list.
    case internalInconsistency = "internal"
    /// A read returned an element that was never appended.
    case phantomElement = "phantom"
    /// A read returned an element twice.
    case duplicateElement = "duplicate"
    /// Two reads of the same list disagree on its order: neither result is a prefix of the other.
    case incompatibleOrder = "incompatible-order"
    /// A read returned an element from a failed transaction.
    case abortedRead = "G1a"
    /// A read saw only some of one transaction's appends.
    case intermediateRead = "G1b"
    /// A cycle of write-write dependencies.
    case writeCycle = "G0"
    /// A cycle of write-write and write-read dependencies.
    case informationCycle = "G1c"
    /// A cycle with exactly one read that missed an append: lost update, read skew, stale read.
    case singleAntiDependency = "G-single"
    /// A cycle with several reads that missed appends: write skew.
    case antiDependencyCycle = "G2-item"
  }

  /// The ordering that the cycle relies on in addition to data dependencies.
  public enum Order: Int, Hashable, Sendable, CaseIterable {
    /// Data dependencies alone form the cycle, so the history is not serializable.
    case none
    /// The cycle depends on the order in which a single process ran its transactions.
    case process
    /// The cycle depends on the real-time order of non-overlapping transactions, so it violates
    /// strict serializability only.
    case realTime
  }

  public let kind: Kind
  public let order: Order
  /// The transactions involved, in cycle order.
  public let operations: [HistoryOperation]
  /// One line of explanation per dependency.
  public let reasons: [String]
}

extension ListAppendAnomaly: CustomStringConvertible {
  /// The anomaly's name as Jepsen's Elle checker reports it, such as `G-single-realtime`.
  public var name: String {
    switch order {
    case .none: kind.rawValue
    case .process: kind.rawValue + "-process"
    case .realTime: kind.rawValue + "-realtime"
    }
  }

  public var description: String {
    var lines = [name]
    for (index, operation) in operations.enumerated() {
      lines.append("  T\(index + 1): \(operation) [events \(operation.span)]")
    }
    lines += reasons.map { "  \($0)" }
    return lines.joined(separator: "\n")
  }
}
