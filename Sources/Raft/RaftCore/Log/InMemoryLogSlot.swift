public import RaftTypes

/// One slot of the log in a running node.
public enum InMemoryLogSlot: Hashable, Sendable {
  case entry(Entry)
  /// The body was evicted from memory. A `LogReadRequest` reads it back.
  case onDisk(LogPosition)
  /// The body is corrupt and has not been repaired yet.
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
