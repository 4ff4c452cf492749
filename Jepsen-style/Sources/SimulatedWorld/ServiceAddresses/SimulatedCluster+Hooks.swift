internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import VirtualIP

/// A host's simulated hook program, driven by the production `AddressHookScheduler`.
struct SimulatedAddressHook {
  var schedule = Self.fresh
  /// Whether the hook program always fails when the host acquires an address.
  var isBroken = false
  /// The ID of the latest address assignment for which the hook program succeeded.
  var succeeded: UInt64?

  /// Resets the hook state after the node's process exits.
  mutating func restart() { (schedule, succeeded) = (Self.fresh, nil) }

  private static var fresh: AddressHookScheduler {
    // Use a short initial retry delay, so that even the longest back-off ends within a simulation
    // run.
    var schedule = AddressHookScheduler(firstRetry: .milliseconds(20))
    var options = ServiceAddressOptions()
    options.hookFailureCounts = true
    schedule.configure(options, at: Instant(nanoseconds: 0))
    return schedule
  }
}

// Simulates failures of the claim hook, the program that a host runs after acquiring a service
// address. Checks that the address ends up on a host where the hook succeeds.
extension SimulatedCluster {
  func runClaimHook(of address: IPAddress, _ assignment: UInt64, on node: SimulatedNode) {
    guard address == hookedService?.address else { return }
    guards[node.nodeIndex].hook.schedule.claimed(assignment)
    beginHook(assignment, on: node)
  }

  func runReleaseHook(of address: IPAddress, on node: SimulatedNode) {
    guard address == hookedService?.address else { return }
    guards[node.nodeIndex].hook.schedule.released(at: now)
    hookChanged(on: node)
  }

  private func beginHook(_ assignment: UInt64, on node: SimulatedNode) {
    schedule(
      .hookFinished(node.nodeIndex, runID: node.runID, assignment),
      in: network.random.span(from: .milliseconds(1), to: .milliseconds(100)))
  }

  func hookFinished(_ assignment: UInt64, on node: SimulatedNode) {
    let isBroken = guards[node.nodeIndex].hook.isBroken
    note("\(node.id)", "the hook of \(assignment) \(isBroken ? "fails" : "succeeds")")
    if isBroken {
      statistics.failedHooks += 1
    } else {
      guards[node.nodeIndex].hook.succeeded = assignment
    }
    guards[node.nodeIndex].hook.schedule.finished(
      assignment, failure: isBroken ? "exit 1" : nil, at: now)
    hookChanged(on: node)
  }

  func hookTimerFired(on node: SimulatedNode) {
    guard now >= guards[node.nodeIndex].hook.schedule.nextDeadline else { return }
    if let run = guards[node.nodeIndex].hook.schedule.takeDueAction(at: now) {
      beginHook(run.hold, on: node)
    }
    hookChanged(on: node)
  }

  private func hookChanged(on node: SimulatedNode) {
    if let address = hookedService?.address { reportHealth(of: address, at: node) }
    let deadline = guards[node.nodeIndex].hook.schedule.nextDeadline
    guard deadline != .distantFuture else { return }
    eventQueue.add(.hookTimerFired(node.nodeIndex, runID: node.runID), at: deadline)
  }

  // MARK: Liveness

  /// Makes the hook program succeed on every host except the address's current holder. If the
  /// holder's hook is failing, the cluster must then move the address. The holder's hook is
  /// repaired too if no other host can take over.
  func repairHooks() {
    guard let address = hookedService?.address else { return }
    let holder = serviceSegment.holders(of: address, at: now).first
    let hasOthers = nodes.contains { $0.nodeIndex != holder && canServe($0.id) }
    for node in nodes where node.nodeIndex != holder || !hasOthers {
      guards[node.nodeIndex].hook.isBroken = false
    }
  }

  /// Whether the hook program has succeeded on the host that holds the address, and all hosts whose
  /// hooks work again have stopped reporting a failure.
  var areHooksSettled: Bool {
    guard let address = hookedService?.address else { return true }
    let working = nodes.filter { canServe($0.id) && !guards[$0.nodeIndex].hook.isBroken }
    let isClaimed = serviceSegment.holders(of: address, at: now).contains {
      guards[$0].hook.succeeded == guards[$0].assignments[address]?.number
    }
    return working.isEmpty
      || isClaimed && working.allSatisfy { guards[$0.nodeIndex].hook.schedule.failure == nil }
  }
}
