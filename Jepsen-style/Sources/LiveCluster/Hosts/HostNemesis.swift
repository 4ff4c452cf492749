internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// Injects one fault on the holder or a standby of an address, and ends it.
struct HostNemesis {
  let isOnHolder: Bool
  /// What was done, for the report.
  private(set) var steps: [String]
  /// How many addresses had a reported standby when their holder was killed.
  private(set) var takeovers = 0
  private let kind: InterferenceKind
  private let cluster: SharedHostCluster
  private let target: TestAddress
  private let victim: SharedHost
  private var random: SeededRandom
  private var observer: HostObserver { cluster.observer }

  init(_ kind: InterferenceKind, in cluster: SharedHostCluster, random: SeededRandom) {
    (self.kind, self.cluster, self.random) = (kind, cluster, random)
    let state = cluster.observer.state
    target = kind.targets.filter(state.addresses.contains).pick(&self.random)
    // A standby has no unit to stop or hang.
    isOnHolder =
      self.random.chance(3, in: 5) || [.killHolder, .slowStop].contains(kind)
      || (kind == .hangService && target == .unit)
    let holder = state.server(of: target) ?? state.reported[target]?.holder ?? target.hosts[0]
    let standby = target.hosts.filter { $0 != holder }.pick(&self.random)
    victim = SharedHost(number: isOnHolder ? holder : standby)
    steps = ["host \(victim.number), \(isOnHolder ? "holder" : "standby") of \(target)"]
  }

  mutating func run() async throws {
    defer { cluster.observer.update { $0.endFault() } }
    switch kind {
    case .flushRules, .flushFamily, .dropForwarded, .sysctl, .renameLink, .recreateLink, .relabel,
      .changeMAC, .removeAddress, .backendNetwork, .backendMAC, .dropPath, .defaultRoute,
      .foreignNAT:
      if kind.needsProbes { try await awaitProbes() }
      let change = NetworkInterference.variants(of: kind, on: victim).pick(&random)
      steps.append(change.name)
      if change.cutsTraffic { excuse(victim.number, ownTraffic: true) }
      try runScript(change.inject)
      try await hold()
      try runScript(change.undo)
    case .loadSavedRules: try await loadSavedRules()
    case .hangGuard:
      excuse(victim.number, ownTraffic: false)
      cluster.deployment.signal(SIGSTOP, to: "vipguard", on: victim.number)
      try await hold()
      cluster.deployment.signal(SIGCONT, to: "vipguard", on: victim.number)
    case .hangService: try await hangService()
    case .killHolder: try await kill(victim.number)
    case .reexecSystemd: try await expectNoFailover("systemctl daemon-reexec")
    case .restartUnit:
      // A standby may reject the command, and must not run the unit.
      let unit = ["db", "db@main"].pick(&random)
      try await expectNoFailover("timeout 20 systemctl restart \(unit) || :")
    case .slowStop: try await stopSlowly()
    }
  }

  /// Lets every path work once, and allows status the time that probes need.
  private func awaitProbes() async throws {
    try await Task.sleep(for: .seconds(5))
    observer.update { $0.statusLag = Limits.probeLag }
  }

  /// Keeps the fault until the cluster has dealt with it, or has had the time allowed. Sometimes
  /// it then tests whether a victim that is still reported as a standby really is one.
  private mutating func hold() async throws {
    let lagEnd = ContinuousClock.now + observer.state.statusLag
    try await waitForReaction()
    // Nothing can show which connections a standby would not get.
    guard !kind.needsProbes else { return try await Task.sleep(until: lagEnd) }
    guard random.chance(1, in: isOnHolder ? 8 : 2) else { return }
    try await Task.sleep(until: lagEnd)
    guard let status = observer.state.reported[target], let holder = status.holder,
      status.standbys.contains(victim.number)
    else { return }
    try await kill(holder)
  }

  private mutating func waitForReaction() async throws {
    // Longer than a sublease, so that an address that is going to expire has done so.
    try await Task.sleep(for: .milliseconds(2500 + random.below(1000)))
    try await waitUntilConclusive()
  }

  /// A discrepancy that keeps ending and returning never reaches its own time limit.
  private func waitUntilConclusive() async throws {
    let limit = Limits.takeoverTime + Limits.statusLag
    if try await observer.wait(limit, until: \.isConclusive) { return }
    let pending = observer.state.discrepancies.keys.map(\.message).sorted()
    observer.record(.truthful, "probes and status never agreed within \(limit): \(pending)")
  }

  /// Kills a host's daemons, and expects its reported standbys to serve its addresses.
  private mutating func kill(_ host: Int) async throws {
    let daemons = [["kvnode"], ["vipguard"], ["vipguard", "kvnode"]].pick(&random)
    steps.append("kill \(daemons.joined(separator: " and ")) on host \(host)")
    let before = observer.state
    var pending = before.addresses.filter {
      before.reported[$0.primary].map { $0.holder == host && !$0.standbys.isEmpty } == true
    }
    takeovers += pending.count
    if daemons.contains("vipguard") { excuse(host, ownTraffic: false) }
    try cluster.deployment.kill(daemons, on: host)
    // Let the client's probes from before the kill end.
    try await Task.sleep(for: .seconds(1))
    _ = try await observer.wait(Limits.takeoverTime) { state in
      pending.removeAll { (state.server(of: $0) ?? host) != host }
      return pending.isEmpty
    }
    for address in pending {
      let standbys = before.reported[address.primary]?.standbys ?? []
      observer.record(.truthful, "the reported standbys \(standbys) did not take \(address.label)")
    }
    try await waitUntilConclusive()
    try cluster.deployment.start(host)
  }

  /// Saves the ruleset and moves the address, so that the saved fence is out of date when loaded.
  private mutating func loadSavedRules() async throws {
    let flushes = random.chance(2, in: 3)
    steps.append(flushes ? "after a flush" : "over the present rules")
    let save = """
      (echo '\(flushes ? "flush ruleset" : "")'; timeout 8 nft list ruleset) >saved.nft
      """
    try runScript(save)
    try await move()
    // A new namespace stands for a host that boots, before its interfaces exist.
    for load in ["unshare --net nft -f saved.nft", "nft -f saved.nft"] {
      do { try runScript(load) } catch {
        observer.record(.harmless, "the saved ruleset does not load: \(error)")
      }
    }
    try await hold()
    // Loading without a flush has doubled the firewall's own rules.
    if !flushes { try runScript("nft '\(SharedHost.firewall)'") }
  }

  private mutating func hangService() async throws {
    if target == .unit {
      try runOnMachine("systemctl kill --signal=STOP db@main")
      try await hold()
      return try runOnMachine("systemctl kill --signal=CONT db@main || :")
    }
    observer.update { $0.excused = [.inbound(victim.number)] }
    cluster.servers[victim.number - 1].signal(SIGSTOP)
    try await hold()
    cluster.servers[victim.number - 1].signal(SIGCONT)
  }

  /// Makes the member or its ExecStopPost end within the stop timeout, or long after it.
  private mutating func stopSlowly() async throws {
    let (phase, seconds) = (["linger", "cleanup"].pick(&random), [2, 20].pick(&random))
    steps.append("\(phase) for \(seconds) s")
    try runOnMachine("echo \(seconds) >/run/db.\(phase)")
    if random.chance(1, in: 2) { try await kill(victim.number) } else { try await move() }
    try runOnMachine("rm /run/db.\(phase)")
  }

  private mutating func expectNoFailover(_ command: String) async throws {
    steps.append(command)
    let before = try await assignment()
    try runOnMachine(command)
    try await waitForReaction()
    if try await assignment() != before { observer.record(.stable, "\(target.label) failed over") }
  }

  private func assignment() async throws -> UInt64? {
    var found: UInt64?
    let isReported = try await observer.wait(Limits.takeoverTime) {
      found = $0.reported[target]?.assignment
      return found != nil
    }
    if !isReported { observer.record(.stable, "status reports no assignment of \(target.label)") }
    return found
  }

  /// Moves the address away from a victim that holds it, or else to the victim.
  private mutating func move() async throws {
    let other = target.hosts.filter { $0 != victim.number }.pick(&random)
    let host = isOnHolder ? other : victim.number
    steps.append("move to host \(host)")
    do {
      if target == .vip {
        _ = try await cluster.client.transferLeadership(to: NodeID(UInt64(host)))
      } else {
        try await cluster.client.moveServiceAddress(
          target.rawValue, to: NodeID(UInt64(host)), ifUnknown: .sendAgain)
      }
    } catch { steps.append("\(error)") }
    if try await !observer.wait(Limits.takeoverTime, until: { $0.server(of: target) == host }) {
      observer.record(.truthful, "\(target.label) did not move to its standby, host \(host)")
    }
  }

  /// Without a guard, a former holder keeps its full fence, which cuts its container off from
  /// Quoin's addresses, but from nothing else.
  private func excuse(_ host: Int, ownTraffic: Bool) {
    observer.update { state in
      state.excused.formUnion(state.addresses.map { .container(host, $0) })
      if ownTraffic { state.excused.formUnion([.inbound(host), .outbound(host)]) }
    }
  }

  private func runScript(_ script: String) throws(HarnessError) {
    _ = try ExternalCommand.run([
      "nsenter", "--net=/run/netns/\(victim.namespace)", "--wd=\(cluster.directory)", "sh", "-ec",
      script,
    ])
  }

  private func runOnMachine(_ script: String) throws(HarnessError) {
    guard let systemd = cluster.systemd else {
      throw HarnessError("\(kind.rawValue) needs systemd")
    }
    try systemd.run(script, on: victim.number)
  }
}
