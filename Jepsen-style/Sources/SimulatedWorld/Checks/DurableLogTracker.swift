internal import RaftCore
internal import RaftTypes
internal import WriteAheadLog

/// Tracks which log entries are durable on a disk. A node may acknowledge only these.
struct DurableLogTracker {
  private var base: LogIndex
  /// The terms of the entries after `base`.
  private var terms: [Term]
  /// Entries that were durable during this process run and later replaced by a newer leader.
  private var replaced: Set<LogPosition> = []
  /// Changes that are written but not yet synced.
  private var written: [LogWrite.Change] = []

  /// Starts with the recovered entries, which are all durable.
  init(_ recovery: Recovery) {
    base =
      recovery.slots.first?.position.index.previous
      ?? recovery.snapshot?.descriptor.position.index ?? .zero
    terms = recovery.slots.map(\.position.term)
  }

  mutating func recordWrite(_ change: LogWrite.Change) { written.append(change) }

  /// Marks all written changes as durable.
  mutating func recordSync() {
    for change in written {
      switch change {
      case .append(let entries):
        guard let first = entries.first else { continue }
        let kept = min(terms.count, max(0, first.index.distance(from: base) - 1))
        truncate(from: kept)
        terms += entries.map(\.term)
      case .fill: break
      case .reset(let snapshot):
        truncate(from: 0)
        base = snapshot.position.index
      }
    }
    written = []
  }

  private mutating func truncate(from kept: Int) {
    for offset in kept..<terms.count {
      let index = LogIndex(base.number + UInt64(offset) + 1)
      replaced.insert(LogPosition(term: terms[offset], index: index))
    }
    terms.removeSubrange(kept...)
  }

  /// Whether this exact entry was once durable and has been replaced.
  func wasReplaced(_ position: LogPosition) -> Bool { replaced.contains(position) }

  /// Whether the durable log extends to `index`, counting compacted entries.
  func reaches(_ index: LogIndex) -> Bool { index.distance(from: base) <= terms.count }

  /// Whether another entry is durable at the index of `position`.
  func conflicts(with position: LogPosition) -> Bool {
    position.index > base && reaches(position.index) && !contains(position)
  }

  /// Whether this exact entry is durable. False for entries at or before `base`.
  func contains(_ position: LogPosition) -> Bool {
    let offset = position.index.distance(from: base) - 1
    return terms.indices.contains(offset) && terms[offset] == position.term
  }
}
