/// Names a node of the cluster; chosen by the operator, never reused for another machine.
public struct NodeID: Comparable, Hashable, Sendable, CustomStringConvertible {
  public let number: UInt64

  @inlinable public init(_ number: UInt64) { self.number = number }
  @inlinable public static func < (a: NodeID, b: NodeID) -> Bool { a.number < b.number }
  public var description: String { "n\(number)" }
}

/// A random ID assigned when a node's disk is formatted. A voter is identified by node ID and
/// incarnation, so a node that returns with an empty disk is not mistaken for the original voter
/// (pitfall 3).
public struct DiskIncarnation: Hashable, Sendable, CustomStringConvertible {
  public let number: UInt64

  @inlinable public init(_ number: UInt64) { self.number = number }
  public var description: String { "d\(String(number, radix: 16))" }

  /// Parses the format of `description`. Returns nil for invalid text.
  public init?(text: String) {
    guard text.first == "d", let number = UInt64(text.dropFirst(), radix: 16),
      DiskIncarnation(number).description == text
    else { return nil }
    self.init(number)
  }
}

/// Identifies a cluster by a random number and a recovery epoch. The epoch increases with each
/// disaster recovery or restore, so that members of an earlier epoch are rejected.
public struct ClusterID: Hashable, Sendable, CustomStringConvertible {
  public let number: UInt64
  /// The recovery epoch (the cluster's generation after a disaster recovery) in the low 42 bits,
  /// and `epochID` in the high 22 bits. The binary encoding uses the same layout.
  package let epochWord: UInt64

  private static let epochBits: UInt64 = 42
  package static let lastEpoch: UInt64 = 1 << epochBits - 1

  public init(_ number: UInt64, epoch: UInt64) {
    self.number = number
    epochWord = epoch
  }

  public var epoch: UInt64 { epochWord & Self.lastEpoch }

  /// Distinguishes two independent disaster recoveries that produced the same epoch number. Zero in
  /// a new cluster.
  package var epochID: UInt64 { epochWord >> Self.epochBits }

  /// Returns a copy whose `epochID` is the low 22 bits of `id`.
  package func with(epochID id: UInt64) -> ClusterID {
    ClusterID(number, epoch: id << Self.epochBits | epoch)
  }

  public var description: String { "\(String(number, radix: 16)).\(epoch)" }

  /// The recovery epoch and its `epochID`, formatted for error messages.
  package var epochText: String {
    "epoch \(epoch)" + (epochID == 0 ? "" : " (ID \(epochID))")
  }
}

/// The leader's wall-clock time recorded in an entry, in milliseconds since 1970. It never
/// decreases along the log, and is the state machine's only source of time (§6.3).
public struct LogTime: Comparable, Hashable, Sendable {
  public let milliseconds: UInt64

  @inlinable public init(milliseconds: UInt64) { self.milliseconds = milliseconds }
  public static let zero = LogTime(milliseconds: 0)
  @inlinable public static func < (a: LogTime, b: LogTime) -> Bool {
    a.milliseconds < b.milliseconds
  }
}
