internal import Determinism
internal import Faults
internal import RaftTypes
internal import Synchronization

extension Nemesis {
  /// Restarts one node, switching it between the two kvnode versions under test. Repeated calls
  /// cover every combination of versions.
  func changeVersion(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    // Pick nodes in Gray code order (by the lowest set bit of `step`), which visits all 2^n version
    // combinations of n nodes in 2^n steps.
    let step = versionsChanged.load(ordering: .relaxed) + 1
    let node = nodes.ids[step.trailingZeroBitCount % nodes.ids.count]
    guard claims.claim([node]) else { return nil }
    versionsChanged.add(1, ordering: .relaxed)
    if random.chance(1, in: 4) {
      _ = nodes.kill(node)
    } else {
      _ = await nodes.stop(node)
    }
    let others = nodes.toggleVersion(of: node)
    let summary = "another version for \(node)"
    return ActiveFault(summary: summary, duration: .zero) { () async throws(HarnessError) in
      let mixture = others.isEmpty ? "nobody runs" : "\(others.formatted) ran"
      return try await self.startAndAwaitCatchUp(
        node, "\(mixture) the other version", mayWipe: false)
    }
  }
}
