import Determinism
import RaftTypes

@testable import WriteAheadLog

/// A deliberately simple model of which writes must, and which may, survive a crash.
struct DurabilityOracle {
  /// The log as of the last sync.
  private(set) var synced = SortedMap<LogIndex, Entry>()
  private(set) var end = LogFixtures.position(0, 1)
  /// The log including unsynced appends.
  private(set) var pending = SortedMap<LogIndex, Entry>()
  /// The lowest index overwritten since the last sync. From that index on, recovery may return
  /// either the old or the new entries.
  private(set) var replacedFrom: LogIndex?
  private(set) var allAppended = SortedMap<LogPosition, Entry>()
  /// The last hard state whose save completed.
  private(set) var hardState = HardState.blank
  private(set) var attemptedHardState = HardState.blank
  /// The index of the newest completed snapshot.
  private(set) var snapshot: LogIndex = .zero
  private(set) var resetting: LogIndex?
  /// Entries whose bodies were corrupted and have not been durably repaired.
  private(set) var corrupted: Set<LogPosition> = []

  init() {
    recordAppend([LogFixtures.genesis])
    recordSync()
  }

  mutating func recordAppend(_ entries: [Entry]) {
    for entry in entries {
      pending.removeAll { index, _ in index >= entry.index }
      pending[entry.index] = entry
      allAppended[entry.position] = entry
      if entry.index <= end.index { replacedFrom = min(replacedFrom ?? entry.index, entry.index) }
    }
  }

  mutating func recordSync() {
    synced = pending
    replacedFrom = nil
    if let last = synced.values.last { end = last.position }
  }

  mutating func recordCorruption(_ positions: [LogPosition]) { corrupted.formUnion(positions) }

  /// Records that every corrupt entry has been repaired and synced.
  mutating func recordRepair() { corrupted = [] }

  mutating func willSave(_ hardState: HardState) { attemptedHardState = hardState }
  mutating func didSave() { hardState = attemptedHardState }
  mutating func recordSnapshot(_ index: LogIndex) { snapshot = max(snapshot, index) }
  mutating func willReset(to index: LogIndex) { resetting = index }

  mutating func reset(to position: LogPosition) {
    synced = SortedMap()
    pending = SortedMap()
    replacedFrom = nil
    end = position
    resetting = nil
  }

  /// Describes each way in which `recovery` violates the model. Empty if the state is allowed.
  func violations(to recovery: Recovery) -> [String] {
    var found: [String] = []
    let start = recovery.snapshot?.descriptor.position.index ?? .zero
    if start < snapshot { found.append("snapshot \(snapshot) is lost, \(start) found") }
    if recovery.ballot != hardState, recovery.ballot != attemptedHardState {
      found.append("ballot \(recovery.ballot), saved \(hardState), tried \(attemptedHardState)")
    }
    found += slotViolations(recovery.slots)
    guard start != resetting else { return found }
    let slots = SortedMap(recovery.slots.map { ($0.position.index, $0) })
    for (index, entry) in synced where index > start && index < (replacedFrom ?? index.next) {
      let isCorrupt = corrupted.contains(entry.position) && slots[index] == .faulty(entry.position)
      if slots[index] != .entry(entry), !isCorrupt {
        found.append("synced \(entry.position) is \(slots[index].map { "\($0)" } ?? "lost")")
      }
    }
    return found
  }

  private func slotViolations(_ slots: [LogSlot]) -> [String] {
    var found: [String] = []
    for (a, b) in zip(slots, slots.dropFirst()) where b.position.index != a.position.index.next {
      found.append("hole between \(a.position) and \(b.position)")
    }
    for slot in slots {
      switch slot {
      case .entry(let entry):
        if allAppended[entry.position] != entry {
          found.append("\(entry.position) was never appended")
        }
      case .faulty(let position):
        if allAppended[position] == nil { found.append("faulty \(position) was never appended") }
      }
    }
    return found
  }
}
