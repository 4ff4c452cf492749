public import RaftTypes

/// What a running node keeps in memory for one log index: the whole entry, or only its term and
/// index if the entry's body is evicted or corrupt.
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
