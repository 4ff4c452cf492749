internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes

/// Keeps vipguard prepared for a service address and its group: the handshake, conflict detection
/// and the forwarding rules.
struct GuardedAddresses: Sendable {
  private struct Wanted: Sendable {
    let hello: GuardHello
    let source: IPAddress?
    /// Why this host may never hold the addresses.
    let violation: String?

    init(_ service: ServiceAddress, _ settings: ServiceAddressHost.Settings) {
      hello = settings.hello(
        service.addresses.map {
          .init(address: $0, interface: $0 == service.address ? service.interface : nil)
        }, lifetimeSeconds: settings.lifetimeSeconds)
      source = service.options.source
      violation = service.addresses.first { !settings.allows($0) }.map {
        "\($0) is outside this host's addresses.networks; allow its network on this host "
          + "(kvctl setup --networks)"
      }
    }
  }

  var channel: GuardClient
  var conflicts = AddressConflictDetector()
  private var wanted: Wanted
  /// The address whose conflict rejected a claim. Nil after a probe, whose result names no address.
  private var rejectedAddress: IPAddress?
  /// Set if an initial address is outside the allowed networks. The channel then stays closed.
  private let violation: String?
  private var forwarding: [PortForwardingRule] = []
  /// Whether vipguard may still have an earlier process's rules in place of `forwarding`.
  private var isForwardingInherited = false
  /// When vipguard was told that there is a load balancer. Older observations do not cover it.
  private var forwardingSince = Instant(nanoseconds: 0)

  init(_ service: ServiceAddress, _ settings: ServiceAddressHost.Settings) {
    wanted = Wanted(service, settings)
    channel = GuardClient(to: .vipguard, handshake: .serve(wanted.hello))
    violation = wanted.violation
  }

  /// Sets the wanted address group. While the addresses are held, it is applied without an
  /// interruption. Otherwise the caller must replace this value once `isOutdated` is true.
  mutating func configure(_ service: ServiceAddress, _ settings: ServiceAddressHost.Settings) {
    wanted = Wanted(service, settings)
  }

  /// The load balancers' source address. It is always one of the addresses that vipguard has.
  var source: IPAddress? {
    guard let current = channel.handshake.hello, current != wanted.hello else {
      return wanted.source
    }
    return forwarding.compactMap(\.source).first(where: current.addresses.map(\.address).contains)
  }

  var isOutdated: Bool { channel.handshake.hello != wanted.hello || channel.pendingUpdate != nil }
  var isOutsideNetworks: Bool { violation != nil }
  var isConfirmed: Bool { channel.uses(wanted.hello) }

  /// Why a change of the address group has not been applied. The health is `unknown`, which evicts
  /// no holder: the next one would probably fail too, and then serve none of the addresses.
  var groupChangeProblem: ServiceHealth? {
    if let violation = wanted.violation { return ServiceHealth(.unknown, violation) }
    // A pin keeps its group, but a node that is catching up applies earlier definitions.
    if let pinned = channel.pin.record?.hello.addresses.map(\.address),
      let missing = wanted.hello.addresses.first(where: { !pinned.contains($0.address) })
    {
      return ServiceHealth(.unknown, "the pin on this host does not include \(missing.address)")
    }
    return channel.updateRejection.map {
      ServiceHealth(.unknown, "cannot change the group: \($0.reason)")
    }
  }

  /// Whether the addresses could be claimed.
  func readiness(at now: Instant) -> HostCondition {
    let kind = HostCondition.Kind.addressUsable
    if let violation { return HostCondition(kind, .isFalse, violation, at: now) }
    let usable = channel.readiness(kind, at: now)
    guard usable.status == .isTrue else { return usable }
    switch conflicts.state {
    case .clear: return usable
    case .probing:
      return HostCondition(kind, .unknown, "checking that no other host uses the address", at: now)
    case .conflict(let host):
      return HostCondition(kind, .isFalse, describe(host, using: rejectedAddress), at: now)
    }
  }

  var canClaim: Bool { channel.isReady && channel.phase == .free && conflicts.state == .clear }

  /// Whether clients' packets would get through.
  func traffic(at now: Instant) -> HostCondition {
    let traffic = channel.condition(.trafficPasses, at: now)
    guard traffic.observedAt >= forwardingSince else {
      return HostCondition(.trafficPasses, .unknown, "checking the load balancer's path", at: now)
    }
    // A holder defends its address and never yields it (RFC 5227, 2.4c), so this is only a remark.
    guard traffic.status == .isTrue, channel.term != nil, let conflict = channel.lastConflict,
      now < conflict.at + Limits.conflictReportDuration
    else { return traffic }
    return HostCondition(
      .trafficPasses, .isTrue, describe(conflict.host, using: conflict.address), at: now)
  }

  private func describe(_ host: HardwareAddress, using address: IPAddress?) -> String {
    let addresses = wanted.hello.addresses.map(\.address)
    let names = (address.map { [$0] } ?? addresses).map { "\($0)" }.joined(separator: " or ")
    return "another host, \(host), uses the address \(names); remove it from that host"
  }

  func nextDeadline(after now: Instant) -> Instant {
    guard violation == nil else { return .distantFuture }
    return min(
      channel.nextDeadline(after: now), channel.isReady ? conflicts.nextDeadline : .distantFuture)
  }

  /// - Parameter rules: nil to keep those that vipguard has.
  mutating func reconcile(forwarding rules: [PortForwardingRule]?, _ context: inout HostingContext)
    -> GuardClient.Change?
  {
    guard violation == nil else { return nil }
    let change = channel.reconcile(&context)
    guard channel.isReady else {
      forwarding = []
      conflicts.interrupt(at: context.now)
      return change
    }
    if conflicts.takeDueProbe(at: context.now) { channel.send(.detect, &context) }
    if wanted.violation == nil { channel.update(to: wanted.hello, &context) }
    if let rules, forwarding != rules || isForwardingInherited, channel.pendingUpdate == nil {
      if forwarding.isEmpty { forwardingSince = context.now }
      (forwarding, isForwardingInherited) = (rules, false)
      channel.send(.forward(rules), &context)
    }
    return change
  }

  mutating func handle(_ event: HostingEvent, _ context: inout HostingContext)
    -> GuardClient.Change?
  {
    let wasReady = channel.isReady
    let change = channel.handle(event, &context)
    if !wasReady, let record = channel.pin.record { forwarding = record.forwarding }
    if !wasReady { isForwardingInherited = channel.election.view != nil }
    if case .detected(let host) = change {
      rejectedAddress = nil
      conflicts.detected(host, at: context.now)
    }
    if case .rejected(_, .conflict(let host)) = change {
      rejectedAddress = channel.lastConflict?.address
      conflicts.recordConflict(host, at: context.now)
    }
    if case .ready = change, channel.statuses?.contains(where: { $0.tier != .fence }) == true,
      let lifetime = channel.handshake.hello?.lifetimeSeconds
    {
      context.report(.serviceExpiryMargin(.seconds(UInt64(lifetime)) + Limits.lifetimeOverrun))
    }
    return change
  }
}
