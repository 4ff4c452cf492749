import Determinism
import RaftCore
import RaftTypes

/// One node's durable state and its queue of pending writes, which a crash discards.
struct TestDisk {
  enum LogOperation {
    case write(LogWrite)
    case compact(through: LogIndex)
  }

  private(set) var incarnation: DiskIncarnation
  private(set) var hardState: HardState
  var snapshot: SnapshotDescriptor?
  private(set) var base = LogPosition.origin
  private(set) var slots: [LogSlot] = []
  private(set) var queue: [LogOperation] = []
  private(set) var hardStates: [HardState] = []
  /// While true, no write completes.
  var hangs = false
  /// Added to each sync. A hard state takes two.
  var syncDelay = TimeSpan.zero
  /// The snapshot cannot be read, and nothing before the base can be replayed.
  var lostState = false

  init(incarnation: DiskIncarnation, slots: [LogSlot] = []) {
    self.incarnation = incarnation
    self.slots = slots
    hardState = .blank
  }

  var recovered: RecoveredRaftState {
    RecoveredRaftState(
      ballot: hardState, incarnation: incarnation, snapshot: snapshot, base: base, slots: slots,
      isStateValid: !lostState)
  }

  var last: LogPosition { slots.last?.position ?? base }

  mutating func submit(_ operation: LogOperation) { queue.append(operation) }
  mutating func submit(_ hardState: HardState) { hardStates.append(hardState) }

  /// Completes the next queued operation, and returns its completion if it is a write.
  mutating func finishNext() throws -> LogWriteCompletion? {
    guard !queue.isEmpty else { return nil }
    switch queue.removeFirst() {
    case .compact(let index): compact(through: index)
    case .write(let write):
      try apply(write.change)
      return LogWriteCompletion(
        sequence: write.sequence, position: Self.end(of: write.change, last))
    }
    return nil
  }

  mutating func finishHardState() -> HardState? {
    guard !hardStates.isEmpty else { return nil }
    let written = hardStates.removeFirst()
    hardState = written
    return written
  }

  /// Simulates a power failure. Only the given numbers of pending writes persist, and no completion
  /// is reported.
  mutating func crash(keeping writes: Int, hardStates kept: Int) throws {
    for _ in 0..<min(writes, queue.count) { _ = try finishNext() }
    for _ in 0..<min(kept, hardStates.count) { _ = finishHardState() }
    queue = []
    hardStates = []
    hangs = false
  }

  /// Simulates corruption of both hard state copies: recovery keeps the log under a new
  /// incarnation.
  mutating func loseHardState() {
    incarnation = DiskIncarnation(incarnation.number + 50)
    hardState = HardState(term: last.term, vote: nil)
  }

  /// Corrupts the entry body at `index`. Its term and index, stored in another sector, survive.
  mutating func corrupt(_ index: LogIndex) {
    guard let offset = slotOffset(of: index) else { return }
    slots[offset] = .faulty(slots[offset].position)
  }

  /// The readable entries among `positions`.
  func entries(at positions: [LogPosition]) -> [Entry] {
    positions.compactMap { position in
      guard let offset = slotOffset(of: position.index), case .entry(let entry) = slots[offset],
        entry.position == position
      else { return nil }
      return entry
    }
  }

  /// Overwrites corrupt entries with intact copies.
  mutating func restore(_ entries: [Entry]) {
    for entry in entries {
      guard let offset = slotOffset(of: entry.index) else { continue }
      slots[offset] = .entry(entry)
    }
  }

  /// Whether the disk holds this position with its body, or a snapshot that covers it.
  func holds(_ position: LogPosition) -> Bool {
    if let snapshot, position.index <= snapshot.position.index { return true }
    if position.index <= base.index { return true }
    guard let offset = slotOffset(of: position.index), case .entry(let entry) = slots[offset] else {
      return false
    }
    return entry.position == position
  }

  /// Whether the disk holds this position and every body before it.
  func holdsAll(through position: LogPosition) -> Bool {
    guard holds(position) else { return false }
    let covered = snapshot?.position.index ?? .zero
    return slots.prefix { $0.position.index <= position.index }.allSatisfy { slot in
      if case .faulty(let corrupted) = slot { corrupted.index <= covered } else { true }
    }
  }

  /// Whether the disk holds this position, even if its body is corrupt.
  func everHeld(_ position: LogPosition) -> Bool {
    if holds(position) { return true }
    return slotOffset(of: position.index).map { slots[$0] == .faulty(position) } ?? false
  }

  private func slotOffset(of index: LogIndex) -> Int? {
    let offset = index.distance(from: base.index) - 1
    return slots.indices.contains(offset) ? offset : nil
  }

  private mutating func apply(_ change: LogWrite.Change) throws {
    switch change {
    case .append(let entries):
      guard let first = entries.first?.index, first > base.index, first <= last.index.next else {
        throw TestViolation(
          "append \(entries.map(\.position)) does not fit behind \(base)...\(last)")
      }
      slots.removeSubrange((first.distance(from: base.index) - 1)...)
      slots += entries.map { .entry($0) }
    case .fill(let entries):
      for entry in entries {
        guard let offset = slotOffset(of: entry.index) else { continue }
        guard slots[offset] == .faulty(entry.position) else {
          throw TestViolation("fill of \(entry.position), which is not faulty")
        }
        slots[offset] = .entry(entry)
      }
    case .reset(let snapshot):
      base = snapshot.position
      slots = []
    }
  }

  private mutating func compact(through index: LogIndex) {
    guard let offset = slotOffset(of: index) else { return }
    base = slots[offset].position
    slots.removeSubrange(...offset)
  }

  private static func end(of change: LogWrite.Change, _ last: LogPosition) -> LogPosition {
    switch change {
    case .append(let entries), .fill(let entries): entries.last?.position ?? last
    case .reset(let snapshot): snapshot.position
    }
  }
}

/// A safety or liveness violation detected by the test harness.
struct TestViolation: Error, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }
}
