internal import Determinism
package import NetworkTypes

/// Checks *Exclusive*: no two hosts answer or forward for an address, or run the unit's processes.
///
/// It looks whenever a host may have begun to, so that no overlap is too short to be seen.
package final class ExclusivityObserver {
  /// Whether overlaps are only counted. Leases assume that clocks drift by at most 1 %.
  package var toleratesOverlaps = false
  /// Whether every report of a host has reached a leader in good time.
  package var areReportsTimely = false
  /// A first takeover waits only for members.
  package var isMember: (Int) -> Bool = { _ in true }
  package var onOverlap: (IPAddress) -> Void = { _ in }
  package private(set) var overlaps = 0

  private let hosts: [SimulatedHost]
  private let segment: SimulatedSegment
  /// When each host's guard was last seen unable to act, on the host's clock.
  private var impairedAt = SortedMap<Int, Instant>()
  /// The hosts whose present unit processes Quoin can neither stop nor know of.
  private var unaccounted: [Int] = []

  package init(_ hosts: [SimulatedHost], on segment: SimulatedSegment) {
    (self.hosts, self.segment) = (hosts, segment)
    for host in hosts {
      host.kernel.onExposure = { [unowned self] in check($0) }
      host.systemd?.onChange = { [unowned self] in checkUnit() }
    }
  }

  /// Looks again, because exemptions expire.
  package func sample(_ addresses: [IPAddress]) {
    for host in hosts where host.isGuardImpaired { impairedAt[host.index] = host.context.now }
    for address in addresses { check(address) }
    checkUnit()
  }

  /// Whether the host answers for the address, and Quoin could have prevented that.
  package func isAccountable(_ host: SimulatedHost, for address: IPAddress) -> Bool {
    let answers = host.kernel.answers(address)
    guard answers || host.kernel.forwards(address) else { return false }
    guard let tamperedAt = host.kernel.rulesTamperedAt else { return true }
    // Other software has removed the fence. Only a guard can end the lease then.
    // A new guard learns only from kvnode which tracked flows a killed one has left.
    let isUnknown = !answers && host.kernel.tables.allSatisfy { $0.fences[address] == nil }
    if host.isGuardImpaired || isUnknown {
      impairedAt[host.index] = host.context.now
      return false
    }
    // A guard that works removes an address on time, but has to notice rules that others load.
    let since =
      answers ? impairedAt[host.index] : max(tamperedAt, impairedAt[host.index] ?? tamperedAt)
    return since.map { host.context.now > $0 + Limits.ruleRepair } ?? true
  }

  private func check(_ address: IPAddress) {
    guard hosts.count(where: { $0.kernel.answers(address) || $0.kernel.forwards(address) }) > 1
    else { return }
    overlaps += 1
    onOverlap(address)
    segment.forgetNeighbor(address)
    report(
      "two holders of the address: \(address)", hosts.filter { isAccountable($0, for: address) })
  }

  private func checkUnit() {
    let running = hosts.filter { $0.systemd?.processes.isEmpty == false }
    unaccounted = running.filter { unaccounted.contains($0.index) || isBeyondControl($0) }.map(
      \.index)
    guard running.count > 1 else { return }
    let accountable = running.filter { !unaccounted.contains($0.index) && !isKillDelayed(on: $0) }
    // Before the first takeover, the unit may run everywhere.
    guard accountable.contains(where: { $0.systemd?.starts != 0 }) else { return }
    report("the unit runs on two hosts: it has processes", accountable)
  }

  /// No lease ends a process that ignores SIGKILL or predates Quoin. Only a report can delay the
  /// takeover, and that needs a member with a supervisor and a path to the leader.
  private func isBeyondControl(_ host: SimulatedHost) -> Bool {
    guard let systemd = host.systemd else { return false }
    if systemd.starts == 0 { return !isMember(host.index) }
    return systemd.processes.contains { host.context.now < $0.stuckUntil }
      && (!areReportsTimely || host.supervisor?.isRunning != true)
  }

  /// While systemd re-executes, it runs neither the kill script for a failed supervisor nor
  /// `ExecStopPost=`. The processes are killed moments after it returns.
  private func isKillDelayed(on host: SimulatedHost) -> Bool {
    guard let systemd = host.systemd else { return false }
    guard systemd.process.isRunning else { return host.supervisor?.isRunning != true }
    return systemd.reexecutedAt.map { host.context.now < $0 + Limits.systemctlDelay * 3 } ?? false
  }

  private func report(_ problem: @autoclosure () -> String, _ culprits: [SimulatedHost]) {
    guard culprits.count > 1, !toleratesOverlaps else { return }
    let names = culprits.map(\.context.name).joined(separator: " and ")
    culprits[0].context.reportViolation("\(problem()) on \(names)")
  }
}

extension SimulatedHost {
  /// Whether the guard is dead, frozen, or turned away by the kernel.
  var isGuardImpaired: Bool { !vipguard.isRunning || kernel.failsChanges || kernel.failsQueries }
}
