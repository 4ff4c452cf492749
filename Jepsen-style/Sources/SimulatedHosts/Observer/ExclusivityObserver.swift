internal import Determinism
package import Exemptions
package import NetworkTypes

/// Checks *Exclusive*: no two hosts answer or forward for an address, or run the unit's processes.
///
/// It looks whenever a host may have begun to, so that no overlap is too short to be seen.
package final class ExclusivityObserver {
  private typealias Suspect = (host: SimulatedHost, exemption: SimulatorExemption?)

  /// Whether overlaps are only counted. Leases assume that clocks drift by at most 1 %.
  package var toleratesOverlaps = false
  /// Whether every report of a host has reached a leader in good time.
  package var areReportsTimely = false
  /// A first takeover waits only for members.
  package var isMember: (Int) -> Bool = { _ in true }
  /// The addresses that hosts may take without a quorum. `ElectionObserver` checks those.
  package var elected: [IPAddress] = []
  package var onOverlap: (IPAddress) -> Void = { _ in }
  package private(set) var overlaps = 0
  package private(set) var exemptions = Counts<SimulatorExemption>()

  private let hosts: [SimulatedHost]
  private let segment: SimulatedSegment
  /// When each host's guard was last seen unable to act, on the host's clock.
  private var impairedAt = SortedMap<Int, Instant>()
  /// The hosts whose present unit processes Quoin can neither stop nor know of.
  private var unaccounted = SortedMap<Int, SimulatorExemption>()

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

  /// Whether a host other than `holder` has the address, and no exemption applies.
  package func hasRival(of holder: SimulatedHost?, for address: IPAddress) -> Bool {
    for host in hosts where host !== holder && host.has(address) {
      let drift: SimulatorExemption? = toleratesOverlaps ? .overlapUnderClockDrift : nil
      guard let exemption = exemption(of: host, for: address) ?? drift else { return true }
      exemptions.add(exemption)
    }
    return false
  }

  /// Why Quoin could not have prevented that the host has the address.
  private func exemption(of host: SimulatedHost, for address: IPAddress) -> SimulatorExemption? {
    let answers = host.kernel.answers(address)
    guard let tamperedAt = host.kernel.rulesTamperedAt else { return nil }
    // Other software has removed the fence. Only a guard can end the lease then.
    // A new guard learns only from kvnode which tracked flows a killed one has left.
    let isUnknown = !answers && host.kernel.tables.allSatisfy { $0.fences[address] == nil }
    if host.isGuardImpaired || isUnknown {
      impairedAt[host.index] = host.context.now
      return host.isGuardImpaired ? .overlapWithoutGuard : .overlapByUnknownFlows
    }
    // A guard that works removes an address on time, but has to notice rules that others load.
    let since =
      answers ? impairedAt[host.index] : max(tamperedAt, impairedAt[host.index] ?? tamperedAt)
    guard let since, host.context.now <= since + Limits.ruleRepair else { return nil }
    return .overlapDuringRuleRepair
  }

  private func check(_ address: IPAddress) {
    guard !elected.contains(address), hosts.count(where: { $0.has(address) }) > 1 else { return }
    overlaps += 1
    onOverlap(address)
    segment.forgetNeighbor(address)
    judge(
      hosts.filter { $0.has(address) }.map { ($0, exemption(of: $0, for: address)) },
      underDrift: .overlapUnderClockDrift, "two holders of the address: \(address)")
  }

  private func checkUnit() {
    let running = hosts.filter { $0.systemd?.processes.isEmpty == false }
    let earlier = unaccounted
    unaccounted = SortedMap()
    for host in running { unaccounted[host.index] = earlier[host.index] ?? lackOfControl(host) }
    guard running.count > 1 else { return }
    let suspects: [Suspect] = running.map {
      ($0, unaccounted[$0.index] ?? (isKillDelayed(on: $0) ? .killDelayedBySystemd : nil))
    }
    let accountable = suspects.filter { $0.exemption == nil }
    if accountable.count > 1, accountable.allSatisfy({ $0.host.systemd?.starts == 0 }) {
      return exemptions.add(.unitBeforeFirstTakeover)
    }
    judge(
      suspects, underDrift: .unitOverlapUnderClockDrift,
      "the unit runs on two hosts: it has processes")
  }

  /// No lease ends a process that ignores SIGKILL or predates Quoin. Only a report can delay the
  /// takeover, and that needs a member with a supervisor and a path to the leader.
  private func lackOfControl(_ host: SimulatedHost) -> SimulatorExemption? {
    guard let systemd = host.systemd else { return nil }
    if systemd.starts == 0 { return isMember(host.index) ? nil : .unitOnRemovedMember }
    let isStuck = systemd.processes.contains { host.context.now < $0.stuckUntil }
    let canReport = areReportsTimely && host.supervisor?.isRunning == true
    return isStuck && !canReport ? .unkillableUnit : nil
  }

  /// While systemd re-executes, it runs neither the kill script for a failed supervisor nor
  /// `ExecStopPost=`. The processes are killed moments after it returns.
  private func isKillDelayed(on host: SimulatedHost) -> Bool {
    guard let systemd = host.systemd else { return false }
    guard systemd.process.isRunning else { return host.supervisor?.isRunning != true }
    return systemd.reexecutedAt.map { host.context.now < $0 + Limits.systemctlDelay * 3 } ?? false
  }

  /// Reports an overlap, or counts the exemptions that excuse it.
  private func judge(
    _ suspects: [Suspect], underDrift: SimulatorExemption, _ problem: @autoclosure () -> String
  ) {
    let culprits = suspects.filter { $0.exemption == nil }.map(\.host)
    guard culprits.count > 1 else {
      for exemption in suspects.compactMap(\.exemption) { exemptions.add(exemption) }
      return
    }
    guard !toleratesOverlaps else { return exemptions.add(underDrift) }
    let names = culprits.map(\.context.name).joined(separator: " and ")
    culprits[0].context.reportViolation("\(problem()) on \(names)")
  }
}

extension SimulatedHost {
  func has(_ address: IPAddress) -> Bool {
    kernel.answers(address) || kernel.forwards(address)
  }

  /// Whether the guard is dead, frozen, or turned away by the kernel.
  var isGuardImpaired: Bool { !vipguard.isRunning || kernel.failsChanges || kernel.failsQueries }
}
