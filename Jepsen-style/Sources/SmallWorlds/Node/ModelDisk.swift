internal import RaftCore
internal import RaftTypes

/// A model node's durable state and pending writes. A crash loses the pending writes. The model has
/// no snapshots or corruption, so the log starts at index 1.
struct ModelDisk: Hashable, Sendable {
  let incarnation: DiskIncarnation
  private(set) var hardState = HardState.blank
  private(set) var entries: [Entry]
  private(set) var pendingHardStates: [HardState] = []
  private(set) var pendingWrites: [LogWrite] = []

  init(_ incarnation: DiskIncarnation, genesis: Entry) {
    self.incarnation = incarnation
    entries = [genesis]
  }

  var recovered: RecoveredRaftState {
    RecoveredRaftState(
      ballot: hardState, incarnation: incarnation, snapshot: nil, base: .origin,
      slots: entries.map { .entry($0) })
  }

  mutating func submit(_ hardState: HardState) { pendingHardStates.append(hardState) }
  mutating func submit(_ write: LogWrite) { pendingWrites.append(write) }

  /// Completes the oldest pending hard state write.
  mutating func finishHardState() -> HardState? {
    guard !pendingHardStates.isEmpty else { return nil }
    hardState = pendingHardStates.removeFirst()
    return hardState
  }

  /// Completes the oldest pending log write.
  mutating func finishWrite() -> LogWriteCompletion? {
    guard !pendingWrites.isEmpty else { return nil }
    let write = pendingWrites.removeFirst()
    let appended = Self.entries(of: write)
    guard let first = appended.first, let last = appended.last else { return nil }
    entries.removeSubrange(first.index.previous.distance(from: .zero)...)
    entries += appended
    return LogWriteCompletion(sequence: write.sequence, position: last.position)
  }

  /// Simulates a power loss by discarding all pending writes.
  mutating func crash() {
    pendingHardStates = []
    pendingWrites = []
  }

  /// Erases the disk but keeps its incarnation ID, so that peers cannot detect the data loss
  /// (pitfall 3).
  mutating func wipe() {
    crash()
    entries.removeSubrange(1...)
    hardState = .blank
  }

  /// Loses the hard state but keeps the log, as if a sync had been ignored.
  mutating func loseHardState() { hardState = .blank }

  func holds(_ position: LogPosition) -> Bool {
    let index = position.index.distance(from: .zero) - 1
    return index < 0 || (entries.indices.contains(index) && entries[index].position == position)
  }

  static func entries(of write: LogWrite) -> [Entry] {
    guard case .append(let entries) = write.change else {
      preconditionFailure("ModelDisk: \(write), in a world without snapshots and rot")
    }
    return entries
  }
}
