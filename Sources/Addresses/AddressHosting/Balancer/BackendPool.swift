internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

/// Derives one load balancer's forwarding rule, health and status from the state of its backends.
///
/// A standby's own checks decide its health. Its rule follows the holder's verdicts, so that
/// it hashes connections as the holder did if it takes over.
struct BackendPool: Sendable {
  /// This host's relation to the load balancer's address.
  struct Role: Equatable, Sendable {
    var isHolder = false
    /// Nil if the service address is the source.
    var source: IPAddress?
    /// Whether vipguard sees nothing that would block the address on this host.
    var isHostHealthy = false
  }

  private struct Member: Sendable {
    var status: BalancerStatus.Backend
    var monitor: BackendMonitor?
    /// Whether the rule treats the backend as up.
    var isUsed = false
  }

  private(set) var config: LoadBalancerConfig
  private(set) var rule: PortForwardingRule?
  private(set) var health = ServiceHealth(.unknown)
  private(set) var nextDeadline = Instant(nanoseconds: 0)

  private let address: IPAddress
  private let networks: [IPNetwork]
  private var role = Role()
  private var members: [Member] = []
  private var registry: BackendRegistry?
  private var warnings: [String] = []
  private var holderVerdicts: [BalancerStatus.Backend] = []
  private var holderVerdictsExpiry = Instant.distantFuture
  private var observations: [BackendObservation] = []
  private var observedAt = Instant(nanoseconds: 0)
  /// The input of the rule's buckets, which take milliseconds to compute.
  private var weights: [LoadBalancerHashTable.Entry]?
  private var weightsChangedAt = Instant(nanoseconds: 0)

  /// - Parameter networks: where backends may be.
  init(_ config: LoadBalancerConfig, at address: IPAddress, networks: [IPNetwork]) {
    (self.config, self.address, self.networks) = (config, address, networks)
  }

  // MARK: Inputs

  mutating func configure(
    _ new: LoadBalancerConfig, as newRole: Role, _ context: inout HostingContext
  ) {
    guard new != config || newRole != role || rule == nil else { return }
    if new.prefix != registry?.prefix {
      registry?.cancel(&context)
      registry = new.prefix.map(BackendRegistry.init)
    }
    if new.isDirect != config.isDirect { observations = [] }
    if newRole.source != role.source || new.isDirect != config.isDirect {
      holderVerdicts.removeAll { $0.verdict == .noReturnPath }
    } else if role.isHolder, !newRole.isHolder {
      // Remember `noReturnPath` verdicts until the next holder's own checks can report them.
      holderVerdicts = members.map(\.status).filter { $0.verdict == .noReturnPath }
      holderVerdictsExpiry = context.now + Limits.holderVerdictLifetime
    }
    if newRole.isHostHealthy, !role.isHostHealthy {
      // Restart these checks, because this host, not the backend, may have caused the failures.
      for index in members.indices where members[index].monitor?.verdict == .noReturnPath {
        members[index].monitor?.cancel(&context)
        members[index].monitor = nil
      }
    }
    if new.seed != config.seed { weights = nil }
    (config, role) = (new, newRole)
    updateMembers(&context)
    if role.isHolder { holderVerdicts = [] }
    evaluate(at: context.now)
    nextDeadline = context.now
  }

  mutating func adopt(_ status: BalancerStatus, at now: Instant) {
    // Keep `noReturnPath` while a new holder's check is pending, or the address would move again.
    holderVerdicts = status.backends.map { backend in
      var backend = backend
      if backend.verdict == .pending, holderVerdict(of: backend.target) == .noReturnPath {
        backend.verdict = .noReturnPath
      }
      return backend
    }
    holderVerdictsExpiry = now + Limits.holderVerdictLifetime
    nextDeadline = min(nextDeadline, holderVerdictsExpiry)
    evaluate(at: now)
  }

  mutating func record(_ found: [BackendObservation], from time: Instant, at now: Instant) {
    (observations, observedAt) = (found, time)
    evaluate(at: now)
  }

  /// Handles the result of a task, if any, and starts the tasks that are due.
  mutating func step(_ event: HostingEvent?, _ context: inout HostingContext) {
    guard context.now >= nextDeadline || event.map(awaits) == true else { return }
    var hasChanged = registry?.step(event, &context) ?? false
    if hasChanged { updateMembers(&context) }
    if context.now >= holderVerdictsExpiry {
      (holderVerdicts, holderVerdictsExpiry, hasChanged) = ([], .distantFuture, true)
    }
    nextDeadline = min(holderVerdictsExpiry, registry?.nextDeadline ?? .distantFuture)
    for index in members.indices {
      guard var monitor = members[index].monitor.take() else { continue }
      let before = (monitor.verdict, monitor.remark)
      monitor.step(event, &context)
      if (monitor.verdict, monitor.remark) != before { hasChanged = true }
      nextDeadline = min(nextDeadline, monitor.nextDeadline)
      members[index].monitor = monitor
    }
    if hasChanged { evaluate(at: context.now) }
  }

  private func awaits(_ event: HostingEvent) -> Bool {
    guard case .finished(let id, _) = event else { return registry != nil }
    return members.indices.contains { members[$0].monitor?.awaits(id) == true }
  }

  mutating func cancel(_ context: inout HostingContext) {
    registry?.cancel(&context)
    for index in members.indices { members[index].monitor?.cancel(&context) }
  }

  // MARK: Members

  private mutating func updateMembers(_ context: inout HostingContext) {
    let registered = registry?.backends(of: config, at: address)
    warnings = registered?.warnings ?? []
    let backends = config.backends + (registered?.backends ?? [])
    var old = members
    members = backends.enumerated().map { index, backend in
      var member = Member(status: .init(backend.target, weight: backend.weight, .pending))
      member.status.isRegistered = index >= config.backends.count
      let previous = old.firstIndex { $0.status.target == backend.target }
      member.isUsed = previous.map { old[$0].isUsed } ?? false
      guard let new = monitor(for: member) else { return member }
      member.monitor = new
      if let previous, let current = old[previous].monitor,
        (current.check, current.host, current.source) == (new.check, new.host, new.source)
      {
        member.monitor = old[previous].monitor.take()
      }
      return member
    }
    for index in old.indices { old[index].monitor?.cancel(&context) }
    guard let fallback = config.fallback else { return }
    var status = BalancerStatus.Backend(fallback.target, weight: 1, .pending)
    status.isFallback = true
    members.append(Member(status: status))
  }

  /// Creates a backend's health monitor. A backend in use stays up through a takeover or a change
  /// of its check. It gets all `fall` failures only if the last holder reported it as up.
  private func monitor(for member: Member) -> BackendMonitor? {
    let target = member.status.target
    guard let path = config.check, isAllowed(target) else { return nil }
    let port = config.checkPort ?? target.port
    let request = config.checkUsesTLS ? HealthCheck.Probe.https : HealthCheck.Probe.http
    var check = HealthCheck(
      path == "tcp" ? .tcp(target.address, port: port) : request(target.address, port, path))
    (check.interval, check.timeout) = (config.checkInterval, config.checkTimeout)
    (check.rise, check.fall) = (config.checkRise, config.checkFall)
    return BackendMonitor(
      check, host: config.checkHost,
      source: role.isHolder && !config.isDirect ? role.source ?? address : nil,
      toleratedFailures: member.isUsed ? (holderVerdict(of: target) == .up ? .max : 1) : nil)
  }

  private func isAllowed(_ target: PortForwardingRule.Target) -> Bool {
    target.address.family == address.family && networks.contains { $0.contains(target.address) }
  }

  private func holderVerdict(of target: PortForwardingRule.Target) -> BalancerStatus.Verdict? {
    holderVerdicts.first { $0.target == target }?.verdict
  }

  // MARK: Results

  /// Whether every backend has a check result. One observation from vipguard is enough, because
  /// vipguard reports only on the backends that it already has.
  var isChecked: Bool {
    registry?.isRead != false && members.allSatisfy { $0.monitor?.verdict != .pending }
      && (!observations.isEmpty || !members.contains { config.isDirect || $0.status.isRegistered })
  }

  private func verdict(of member: Member) -> (BalancerStatus.Verdict, String) {
    let (target, source) = (member.status.target, role.source ?? address)
    guard isAllowed(target) else { return (.down, ServiceHealth.outsideNetworks) }
    let observation = observations.first { $0.backend == target }
    let isListedLocal =
      observation?.isLocal == true && !config.isDirect && !member.status.isRegistered
    if let problem = observation?.problem, !isListedLocal { return (.down, problem) }
    // A registered backend could name a port of this host, so wait for vipguard to check it.
    if member.status.isRegistered, observation == nil { return (.pending, "not checked yet") }
    if config.isDirect, observation == nil { return (.pending, "not resolved yet") }
    let checked = member.monitor?.verdict ?? .up
    let remedy =
      role.source ?? address == address
      ? "route that address to this cluster or set --source on the backend's network"
      : "choose a --source on the backend's network, or use --clear source"
    if checked == .noReturnPath && role.isHostHealthy
      || checked != .down && holderVerdict(of: target) == .noReturnPath
    {
      return (.noReturnPath, "does not answer \(source): \(remedy)")
    }
    if checked == .pending { return (.pending, "not checked yet") }
    guard checked == .up else { return (.down, member.monitor?.remark ?? "") }
    if observation?.isLocal == true {
      return (.up, "runs on a balancer host: a failover breaks its connections")
    }
    guard member.monitor == nil, observation?.isOffSourceLink == true else { return (.up, "") }
    return (.up, "is unchecked and may be unable to answer \(source): \(remedy)")
  }

  private mutating func evaluate(at now: Instant) {
    // A holder without an active backend has no hash table worth copying.
    let followsHolder = holderVerdicts.contains(where: \.isActive)
    for (index, member) in members.enumerated() {
      let (own, remark) = verdict(of: member)
      members[index].status.verdict = own
      members[index].status.remark = remark.clipped(to: Limits.backendRemarkBytes)
      let inherited = followsHolder && own != .down ? holderVerdict(of: member.status.target) : nil
      members[index].isUsed = inherited ?? own == .up
    }
    updateRule(at: now)
    health = ServiceHealth(
      backends: members.map(\.status), ignoredRegistrations: warnings.count,
      isComplete: registry?.isRead != false)
  }

  private mutating func updateRule(at now: Instant) {
    let usable = members.filter { isAllowed($0.status.target) }
    let needsFallback = !usable.contains {
      $0.isUsed && $0.status.weight > 0 && !$0.status.isFallback
    }
    let new = usable.map {
      let isChosen = $0.isUsed && $0.status.isFallback == needsFallback
      return LoadBalancerHashTable.Entry($0.status.target, weight: isChosen ? $0.status.weight : 0)
    }
    var buckets = rule?.buckets ?? []
    if new != weights {
      (weights, weightsChangedAt) = (new, now)
      buckets = LoadBalancerHashTable.assign(
        PortForwardingRule.bucketCount, to: new, seed: config.seed)
    }
    var next = PortForwardingRule(
      port: config.port, isUDP: config.isUDP, seed: config.seed, targets: new.map(\.target),
      buckets: buckets)
    (next.isDirect, next.hasClientAffinity) = (config.isDirect, config.hasClientAffinity)
    next.source = config.isDirect ? nil : role.source
    next.resetsConnections = config.resetsConnections
    next.evicted = usable.map(\.status).filter {
      [.down, .noReturnPath].contains($0.verdict) || config.isUDP && $0.isFallback && !needsFallback
    }.map(\.target)
    rule = next
  }

  func status(at now: Instant) -> BalancerStatus {
    // Omit traffic counts from before the last weight change, which could end `drain --wait` early.
    let isCurrent = observedAt >= weightsChangedAt && now < observedAt + Limits.trafficValidity
    var status = BalancerStatus(config.listener)
    status.backends = members.map { member in
      var backend = member.status
      if isCurrent {
        backend.traffic = observations.first { $0.backend == backend.target }?.traffic
      }
      return backend
    }
    // Leave room for two more warnings: the number omitted, and a problem with copying flows.
    status.warnings = Array(warnings.prefix(BalancerStatus.maxWarnings - 2))
    if case let rest = warnings.count - status.warnings.count, rest > 0 {
      status.warnings.append("\(rest) more registrations are ignored")
    }
    return status
  }
}
