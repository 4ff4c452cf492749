import Determinism
import RaftTypes
import Testing

@testable import RaftCore

@Suite("Pitfalls: no step waits for the whole log")
struct BoundedStepWorkTests {
  @Test("the entries that a snapshot replaces are freed a bounded number a step")
  func freedSlowly() throws {
    var limits = Limits()
    limits.tailBytes = 0
    let count = 4000
    var harness = SingleNodeHarness(
      log: Array(repeating: 1, count: count), hardState: HardState(term: Term(1), vote: nil),
      settings: .lan.with(limits))
    let end = UInt64(count) + 1
    try harness.append([], after: at(1, end), commit: end, term: 1)
    let descriptor = SnapshotDescriptor(
      position: at(1, end), logTime: .zero, membership: try #require(harness.node.membership),
      cluster: ClusterID(7, epoch: 1), stateHash: 0)
    try harness.step(.snapshotTaken(descriptor))
    #expect(harness.node.log.base.index == LogIndex(end))
    var waiting = harness.node.log.unfreedCount
    #expect(waiting >= count - Limits.maxEntriesFreedPerStep)
    var steps = 0
    while waiting > 0 {
      try harness.step(.timePassed)
      #expect(waiting - harness.node.log.unfreedCount <= Limits.maxEntriesFreedPerStep)
      waiting = harness.node.log.unfreedCount
      steps += 1
    }
    #expect(steps >= count / Limits.maxEntriesFreedPerStep - 1)
  }

  @Test("the incrementally tracked log size matches a reference model")
  func weights() {
    var random = SeededRandom(seed: 7)
    var slots = LogSlots([])
    var model: [LogSlot] = []
    // The number of leading model entries whose bodies were evicted from memory.
    var evicted = 0
    func weight(_ slots: some Sequence<LogSlot>) -> Int {
      slots.reduce(0) { if case .entry(let entry) = $1 { $0 + entry.weight } else { $0 } }
    }
    for index in 1...3000 as ClosedRange<UInt64> {
      let entry = SingleNodeHarness.entry(1, index)
      let slot: LogSlot = random.chance(1, in: 50) ? .faulty(entry.position) : .entry(entry)
      slots.append(InMemoryLogSlot(slot))
      model.append(slot)
      switch random.below(40) {
      case 0:
        let count = Int(random.below(UInt64(model.count)))
        slots.removeFirst(count)
        model.removeFirst(count)
        evicted = max(0, evicted - count)
      case 1:
        let count = Int(random.below(UInt64(model.count) + 1))
        slots.truncate(to: count)
        model.removeLast(model.count - count)
        evicted = min(evicted, count)
      case 2:
        guard let offset = model.firstIndex(where: { weight([$0]) == 0 }) else { break }
        let body = SingleNodeHarness.entry(1, model[offset].position.index.number)
        slots.fill(body, at: offset)
        model[offset] = .entry(body)
      case 3:
        let end = Int(random.below(UInt64(model.count) + 1))
        let maxCount = Int(random.below(40))
        let keep = Int(random.below(UInt64(slots.residentWeight) + 1))
        slots.evict(before: end, keep: keep, maxCount: maxCount)
        let stop = min(end, evicted + maxCount)
        while evicted < stop, weight(model[evicted...]) > keep { evicted += 1 }
      case _: break
      }
      #expect(slots.weight == weight(model))
      #expect(slots.evictedCount == evicted)
      #expect(slots.residentWeight == weight(model[evicted...]))
      for offset in [0, evicted - 1, evicted] where model.indices.contains(offset) {
        switch (slots[offset], model[offset]) {
        case (.onDisk(let position), let slot):
          #expect(offset < evicted && position == slot.position)
        case (let held, let slot): #expect(held == InMemoryLogSlot(slot))
        }
      }
      let keep = Int(random.below(UInt64(slots.weight) + 1))
      let start = slots.start(before: model.count, keep: keep)
      #expect(weight(model[start...]) <= keep)
      if start > 0 { #expect(weight(model[(start - 1)...]) > keep) }
    }
  }
}
