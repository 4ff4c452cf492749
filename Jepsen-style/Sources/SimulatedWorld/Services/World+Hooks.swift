internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import VirtualIP

/// One host's hook program, under the production schedule.
struct SimulatedHook {
  var schedule = Self.fresh
  /// Every claim fails.
  var isBroken = false
  /// The hold for which a claim has succeeded.
  var succeeded: UInt64?

  /// The node's process has ended.
  mutating func restart() { (schedule, succeeded) = (Self.fresh, nil) }

  private static var fresh: HookSchedule {
    // Short, so that the longest back-off ends within a run.
    var schedule = HookSchedule(firstRetry: .milliseconds(20))
    var options = ServiceOptions()
    options.hookFailureCounts = true
    schedule.define(options, at: Instant(nanoseconds: 0))
    return schedule
  }
}

// Claim hooks that fail, and the property that the address ends up where its hook works.
extension World {
  func runClaimHook(of address: IPAddress, _ hold: UInt64, on node: SimulatedNode) {
    guard address == hookedService?.address else { return }
    guards[node.place].hook.schedule.claimed(hold)
    beginHook(hold, on: node)
  }

  func runReleaseHook(of address: IPAddress, on node: SimulatedNode) {
    guard address == hookedService?.address else { return }
    guards[node.place].hook.schedule.released(at: now)
    hookChanged(on: node)
  }

  private func beginHook(_ hold: UInt64, on node: SimulatedNode) {
    schedule(
      .hookEnds(node.place, life: node.life, hold),
      in: network.dice.span(from: .milliseconds(1), to: .milliseconds(100)))
  }

  func hookEnds(_ hold: UInt64, on node: SimulatedNode) {
    let isBroken = guards[node.place].hook.isBroken
    note("\(node.id)", "the hook of \(hold) \(isBroken ? "fails" : "succeeds")")
    if isBroken { tally.failedHooks += 1 } else { guards[node.place].hook.succeeded = hold }
    guards[node.place].hook.schedule.finished(hold, failure: isBroken ? "exit 1" : nil, at: now)
    hookChanged(on: node)
  }

  func hookWakes(on node: SimulatedNode) {
    guard now >= guards[node.place].hook.schedule.nextDeadline else { return }
    if let run = guards[node.place].hook.schedule.wake(at: now) { beginHook(run.hold, on: node) }
    hookChanged(on: node)
  }

  private func hookChanged(on node: SimulatedNode) {
    if let address = hookedService?.address { tellHealth(of: address, at: node) }
    let deadline = guards[node.place].hook.schedule.nextDeadline
    guard deadline != .distantFuture else { return }
    agenda.add(.hookWakes(node.place, life: node.life), at: deadline)
  }

  // MARK: In the end

  /// Repairs every hook, except that of a holder that can be replaced.
  func repairHooks() {
    guard let address = hookedService?.address else { return }
    let holder = serviceSegment.holders(of: address, at: now).first
    let hasOthers = nodes.contains { $0.place != holder && canServe($0.id) }
    for node in nodes where node.place != holder || !hasOthers {
      guards[node.place].hook.isBroken = false
    }
  }

  /// Whether the holder's claim has succeeded, and every host with a working hook offers itself.
  var areHooksSettled: Bool {
    guard let address = hookedService?.address else { return true }
    let working = nodes.filter { canServe($0.id) && !guards[$0.place].hook.isBroken }
    let isClaimed = serviceSegment.holders(of: address, at: now).contains {
      guards[$0].hook.succeeded == guards[$0].holds[address]?.number
    }
    return working.isEmpty
      || isClaimed && working.allSatisfy { guards[$0.place].hook.schedule.failure == nil }
  }
}
