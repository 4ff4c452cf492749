internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes

/// Tests an address as a client would: vipguard resolves it, and a connection is made through each
/// TCP load balancer. It remembers which of these paths have ever worked from this host.
struct AddressProbe: Sendable {
  private typealias Target = PortForwardingRule.Target

  private struct Connection: Sendable {
    let id: UInt32
    let listener: ListenerPort
    let target: Target?
    /// Whether it goes straight to the backend, to show whether that is alive.
    let isControl: Bool
    var hasPassed: Bool?
  }

  private struct Round: Sendable {
    let addresses: [IPAddress]
    let rules: [PortForwardingRule]
    let giveUpAt: Instant
    var connections: [Connection] = []
    var connectionsEnd = Instant.distantFuture
    var hasRepeated = false
    var observation: PathObservation?
  }

  private let address: IPAddress
  private var round: Round?
  private var worked = SortedMap<String, Bool>()

  /// - Parameter address: the key of the reports.
  init(_ address: IPAddress) { self.address = address }

  var nextDeadline: Instant { round.map { min($0.connectionsEnd, $0.giveUpAt) } ?? .distantFuture }

  /// - Parameters:
  ///   - rules: the load balancers, as their holder has them.
  ///   - isAssigned: if false, other software may answer, which says nothing about Quoin's paths.
  mutating func start(
    through channel: GuardClient, rules: [PortForwardingRule] = [], isAssigned: Bool = true,
    _ context: inout HostingContext
  ) {
    cancel(&context)
    guard channel.isReady, let hello = channel.handshake.hello else { return }
    channel.send(.checkPath, &context)
    let isOutside = isAssigned && channel.term == nil
    let rules = rules.filter { isOutside && !$0.isUDP && !$0.buckets.isEmpty }
    round = Round(
      addresses: isOutside ? hello.addresses.map(\.address) : [], rules: rules,
      giveUpAt: context.now + Limits.probeRoundTimeout)
    for rule in rules {
      for target in Self.probesEachBackend(rule) ? rule.activeTargets : [nil] as [Target?] {
        connect(to: target, of: rule, isControl: false, &context)
      }
    }
  }

  mutating func cancel(_ context: inout HostingContext) {
    endConnections(&context)
    round = nil
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext) {
    if case .reply(_, .path(let observation)) = event { round?.observation = observation }
    guard case .finished(let id, let failure) = event,
      let index = round?.connections.firstIndex(where: { $0.id == id && $0.hasPassed == nil })
    else { return }
    context.forget(id)
    round?.connections[index].hasPassed = failure == nil
  }

  mutating func reconcile(_ context: inout HostingContext) {
    guard let giveUpAt = round?.giveUpAt else { return }
    guard context.now < giveUpAt else { return cancel(&context) }
    if context.now >= round?.connectionsEnd ?? .distantFuture { endConnections(&context) }
    guard let current = round, current.connections.allSatisfy({ $0.hasPassed != nil }) else {
      return
    }
    round?.connectionsEnd = .distantFuture
    if !current.hasRepeated {
      round?.hasRepeated = true
      repeatFailures(of: current, &context)
      return reconcile(&context)
    }
    guard let observation = current.observation else { return }
    round = nil
    context.report(.path(report(of: current, observation)))
  }

  /// Whether to probe every backend. In direct mode, each needs its own setup for the address. With
  /// client affinity, the probing host cannot choose which backend it reaches.
  private static func probesEachBackend(_ rule: PortForwardingRule) -> Bool {
    rule.isDirect && !rule.hasClientAffinity
  }

  /// Retries failed probes with several backends, both through the load balancer and directly,
  /// because the cause may be a dead backend that its health check has not detected yet.
  private mutating func repeatFailures(of round: Round, _ context: inout HostingContext) {
    for rule in round.rules {
      let failed = round.connections.filter {
        $0.listener == rule.listener && $0.hasPassed == false
      }
      guard !failed.isEmpty else { continue }
      let targets =
        Self.probesEachBackend(rule)
        ? failed.compactMap(\.target)
        : Array(rule.activeTargets.prefix(rule.hasClientAffinity ? .max : Limits.probedBackends))
      for target in targets {
        for isControl in [false, true] {
          connect(to: target, of: rule, isControl: isControl, &context)
        }
      }
    }
  }

  private mutating func connect(
    to target: Target?, of rule: PortForwardingRule, isControl: Bool,
    _ context: inout HostingContext
  ) {
    var task = HostTask.probeBalancer(address, rule, target: target)
    if isControl, let target {
      task = .checkBackend(.tcp(target.address, port: target.port), host: nil, source: nil)
    }
    let id = context.start(task)
    round?.connections.append(
      Connection(id: id, listener: rule.listener, target: target, isControl: isControl))
    round?.connectionsEnd = context.now + Limits.probeConnectTimeout
  }

  private mutating func endConnections(_ context: inout HostingContext) {
    for (index, connection) in (round?.connections ?? []).enumerated()
    where connection.hasPassed == nil {
      context.forget(connection.id)
      context.perform(.cancel(connection.id))
      round?.connections[index].hasPassed = false
    }
  }

  private mutating func report(of round: Round, _ observation: PathObservation) -> PathReport {
    var report = PathReport(
      address, reachesNetwork: observation.reachesNetwork, hasGateway: observation.hasGateway)
    if worked.count > Limits.rememberedPaths { worked = SortedMap() }
    func record(_ path: String, _ kind: PathReport.Failure.Kind, passes: Bool) {
      let hasWorked = worked[path] == true
      if passes, !hasWorked {
        worked[path] = true
        report.newlyWorking.append(path)
      }
      guard !passes, report.failures.count < PathReport.maxFailures else { return }
      report.failures.append(.init(path, kind, hasWorked: hasWorked))
    }
    for member in round.addresses {
      record(
        "\(member.family == .v4 ? "ARP" : "neighbor discovery") for \(member)",
        .resolution, passes: !observation.unanswered.contains(member))
    }
    for rule in round.rules {
      let all = round.connections.filter { $0.listener == rule.listener }
      let served = all.filter { !$0.isControl && $0.hasPassed == true }
      let dead = all.filter { $0.isControl && $0.hasPassed == false }.map(\.target)
      let path = "\(rule.isDirect ? "direct " : "")connections to port \(rule.port)"
      // With affinity, all of this host's connections may have gone to one dead backend.
      if rule.hasClientAffinity, !dead.isEmpty, dead.count < rule.activeTargets.count { continue }
      record(path, dead.isEmpty ? .balancer : .deadBackends, passes: !served.isEmpty)
      guard Self.probesEachBackend(rule), !served.isEmpty else { continue }
      for target in rule.activeTargets where !dead.contains(target) {
        record(
          "\(path) that go to \(target.address)", .directBackend,
          passes: served.contains { $0.target == target })
      }
    }
    return report
  }
}
