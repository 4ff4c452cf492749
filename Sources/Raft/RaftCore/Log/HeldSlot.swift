public import RaftTypes

/// One slot of the log in a running node.
public enum HeldSlot: Hashable, Sendable {
  case entry(Entry)
  /// The body is on disk only; a `Recall` reads it.
  case onDisk(LogPosition)
  /// The body rotted, and nobody has filled it yet.
  case faulty(LogPosition)

  init(_ slot: LogSlot) {
    self =
      switch slot {
      case .entry(let entry): .entry(entry)
      case .faulty(let position): .faulty(position)
      }
  }

  @inlinable public var position: LogPosition {
    switch self {
    case .entry(let entry): entry.position
    case .onDisk(let position), .faulty(let position): position
    }
  }
}
