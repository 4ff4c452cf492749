internal import Determinism
internal import Exemptions
internal import Faults
internal import FoundationEssentials
package import Glibc
internal import KeyValueClient

/// Injects a seeded series of host faults, checks for healing after each, and reports violations.
package struct HostFaultRun {
  private struct Outcome {
    let kind: InterferenceKind
    let isOnHolder: Bool
    let takeovers: Int
    let violations: Int
  }

  private let cluster: SharedHostCluster
  private let emit: (String) -> Void
  private var outcomes: [Outcome] = []
  private var violations = 0
  private var observer: HostObserver { cluster.observer }

  /// Re-executes the program in a sandbox, so that several runs can share a machine, and starts the
  /// cluster.
  /// - Parameters:
  ///   - parent: The directory in which the run creates its own.
  ///   - machines: The systemd process of each of three containers with the package, or none.
  package init(
    in parent: String, machines: [pid_t], level: UInt8?, isNegativeControl: Bool,
    emit: @escaping (String) -> Void
  ) async throws {
    try NamespaceSandbox.enter(network: true)
    guard NamespaceSandbox.isInside,
      let plan = TestNetworkTopology(
        hosts: SharedHost.all.count, profile: "lan", isNegativeControl: isNegativeControl)
    else { throw HarnessError("cannot create namespaces: run this as root") }
    let directory = "\(parent)/hosts-\(getpid())"
    try Directory.make(directory)
    let programs = try ExecutablePaths.find()
    let deployment: any HostDeployment =
      machines.isEmpty
      ? try NamespaceDeployment(NamespaceTestCluster(plan, in: directory, programs, level: level))
      : SystemdDeployment(plan: plan, machines: machines)
    cluster = try await SharedHostCluster(deployment, in: directory, kvctl: programs.path("kvctl"))
    self.emit = emit
  }

  /// Returns whether every property held. If so, the run's directory is removed.
  package mutating func run(faults: Int, of kinds: [InterferenceKind], seed: UInt64) async throws
    -> Bool
  {
    let kinds = kinds.filter { $0.targets.contains(where: observer.state.addresses.contains) }
    guard !kinds.isEmpty else {
      throw HarnessError("these faults concern no address of this deployment")
    }
    try await cluster.defineAddresses()
    var isHealed = try await waitForHealing()
    try report("setup")
    if isHealed { try requireWorkingProbes() }
    // Status lacks the addresses until they are defined.
    observer.update { $0.exemptions = LiveExemptionTally() }
    var (random, queue) = (SeededRandom(seed: seed), [InterferenceKind]())
    while isHealed, outcomes.count < faults {
      // Shuffled passes, so that even a short run repeats no kind before it has tried all.
      if queue.isEmpty { queue = kinds.shuffled(&random) }
      isHealed = try await inject(queue.removeLast(), random: random.split())
      if !isHealed { isHealed = try await restartDaemons() }
    }
    await observer.stop()
    cluster.client.close()
    summarize(kinds)
    let passed = violations == 0 && observer.state.exemptions.passed
    if passed {
      for host in SharedHost.all {
        try cluster.deployment.kill(["kvnode", "vipguard"], on: host.number)
      }
      Directory.remove(cluster.directory)
    }
    return passed
  }

  private mutating func inject(_ kind: InterferenceKind, random: SeededRandom) async throws -> Bool
  {
    let (start, number, earlier) = (Date(), outcomes.count + 1, violations)
    var nemesis = HostNemesis(kind, in: cluster, random: random)
    let sweeps = observer.sweepCount
    try await nemesis.run()
    guard observer.sweepCount > sweeps else {
      throw HarnessError("no probe looked for two holders during fault \(number)")
    }
    let isHealed = try await waitForHealing()
    emit(
      "\(start.formatted(.iso8601)) fault \(number), \(kind.rawValue): "
        + "\(nemesis.steps.joined(separator: "; ")) (\(Int(-start.timeIntervalSinceNow)) s)")
    try report("fault-\(number)")
    outcomes.append(
      Outcome(
        kind: kind, isOnHolder: nemesis.isOnHolder, takeovers: nemesis.takeovers,
        violations: violations - earlier))
    return isHealed
  }

  private func waitForHealing() async throws -> Bool {
    // Ending a fault is a change too. Wait for probes and reports that have seen it.
    try await Task.sleep(for: .milliseconds(1500))
    try cluster.checkForeignState()
    guard try await observer.wait(Limits.healingTime, until: \.unserved.isEmpty) else {
      observer.record(.healing, "no healthy service at \(observer.state.unserved.map(\.label))")
      return false
    }
    let isRedundant = try await observer.wait(Limits.standbyRecoveryTime) {
      $0.unserved.isEmpty && $0.lackingStandbys.isEmpty && $0.isConclusive
    }
    if !isRedundant {
      observer.record(
        .healing, "standbys are missing for \(observer.state.lackingStandbys.map(\.label))")
    }
    return isRedundant
  }

  /// Lets the run continue after a fault that did not heal.
  private mutating func restartDaemons() async throws -> Bool {
    emit("restarting all daemons")
    for host in SharedHost.all.map(\.number) {
      try cluster.deployment.kill(["kvnode", "vipguard"], on: host)
      try cluster.deployment.start(host)
    }
    let isHealed = try await waitForHealing()
    try report("restart-\(outcomes.count)")
    return isHealed
  }

  /// A probe that does not even find the rightful holder could not find a second one.
  private func requireWorkingProbes() throws(HarnessError) {
    for address in observer.state.addresses {
      var needed: Set<HolderProbe.Evidence> = address.isIPv6 ? [.ipv6] : [.arp, .ipv4]
      if address == .unit { needed.insert(.process) }
      if address.listeners.contains(where: \.isUDP) { needed.insert(.forwarding) }
      if let missing = needed.subtracting(observer.state.evidenceSeen[address] ?? []).first {
        throw HarnessError("the \(missing.rawValue) probe finds no holder of \(address.label)")
      }
    }
  }

  private mutating func report(_ name: String) throws(HarnessError) {
    var found: [HostViolation: String] = [:]
    observer.update { swap(&found, &$0.violations) }
    guard !found.isEmpty else { return }
    violations += found.count
    let text = Dictionary(grouping: found, by: \.value).map { state, group in
      group.map { "  VIOLATION of \($0.key.property.rawValue): \($0.key.message)\n" }.sorted()
        .joined() + state + "\n"
    }.sorted().joined()
    let path = "\(cluster.directory)/\(name).txt"
    try TextFile.write(text + cluster.diagnostics, to: path)
    emit(text + "  logs and rules: \(path)")
  }

  private func summarize(_ kinds: [InterferenceKind]) {
    func padding(_ text: String, _ width: Int) -> String {
      String(repeating: " ", count: max(0, width - text.count))
    }
    emit("\nfault             on holders on standbys   takeovers  violations")
    for kind in kinds {
      let own = outcomes.filter { $0.kind == kind }
      let counts = [
        own.count(where: \.isOnHolder), own.count { !$0.isOnHolder },
        own.map(\.takeovers).reduce(0, +), own.map(\.violations).reduce(0, +),
      ]
      emit(
        kind.rawValue + padding(kind.rawValue, 16)
          + counts.map { padding("\($0)", 12) + "\($0)" }.joined())
    }
    for line in observer.state.exemptions.lines { emit(line) }
    emit(
      "\(outcomes.count) faults, \(violations) violations, \(observer.sweepCount) rounds of probes")
  }
}
