internal import AddressHosting
internal import Determinism
internal import GuardProtocol
internal import LinuxNetwork
internal import NIOCore
internal import NetworkTypes
internal import NodeRuntime

/// A channel to the vipguard of release 0.2.0, which confirms no renewal and reports no condition.
/// Both are assumed, as that release's kvnode does, and the status says so.
final class LegacyGuardChannel {
  let endpoint: GuardEndpoint
  private let socket: VIPGuardConnection
  private let loop: any EventLoop
  private let onReply: (GuardReply) -> Void
  private var hasCarrier = true
  private var timer: Scheduled<Void>?

  init(
    _ socket: VIPGuardConnection, to endpoint: GuardEndpoint, on loop: any EventLoop,
    onReply: @escaping (GuardReply) -> Void
  ) {
    (self.socket, self.endpoint, self.loop, self.onReply) = (socket, endpoint, loop, onReply)
    socket.onPacket = { [weak self] in if case .single(let reply) = $0 { self?.receive(reply) } }
  }

  /// That vipguard cannot choose an interface by subnet.
  static func namingInterfaces(in handshake: GuardRequest)
    throws(VIPGuardConnection.ConnectionError) -> GuardRequest
  {
    guard case .serve(let hello) = handshake else { return handshake }
    var addresses: [GuardHello.InterfaceAddress] = []
    for entry in hello.addresses {
      guard let name = entry.interface ?? HostInterface.reaching(entry.address) else {
        throw .init(description: "no interface of this host is in the network of \(entry.address)")
      }
      addresses.append(.init(address: entry.address, interface: name))
    }
    return .serve(
      GuardHello(
        cluster: hello.cluster, node: hello.node, addresses: addresses,
        lifetimeSeconds: hello.lifetimeSeconds, port: hello.port))
  }

  func send(_ request: GuardRequest) {
    switch request {
    case .flows, .resume, .checkPath: break
    // That vipguard relays no SYN, so clients that connect during a handover wait a second.
    case .drain(let term): onReply(.draining(term))
    case .pin, .unpin: onReply(.pinned(nil, rejection: Self.lack(of: "pin an address")))
    case .forceClaim(let term, _):
      onReply(.refused(term, .unavailable(Self.lack(of: "pin an address"))))
    case .update: end(lacking: "change a held address")
    case .forward(let rules):
      guard let plain = rules.inVersion1 else { return end(lacking: "run these load balancers") }
      transmit(.forward(plain))
      for rule in plain where !rule.targets.isEmpty {
        let backends = rule.targets.map { BackendObservation(rule.listener, $0) }
        onReply(.backends(backends, at: NodeRuntime.BootClock.now()))
      }
    case .hello, .serve, .probe, .claim, .renew, .release, .announce, .releaseNotice, .tickle,
      .detect, .close:
      transmit(request)
    }
  }

  private func end(lacking ability: String) {
    onReply(.unusable(Self.lack(of: ability)))
  }

  private static func lack(of ability: String) -> String {
    "vipguard is older than kvnode and cannot \(ability); restart or upgrade vipguard"
  }

  private func transmit(_ request: GuardRequest) {
    let isNotice = if case .releaseNotice = request { true } else { false }
    socket.send(.single(request), withPeerSockets: isNotice)
    if case .renew(let term, let until) = request { onReply(.renewed(term, until: until)) }
  }

  func close() {
    timer?.cancel()
    socket.disconnect()
  }

  private func receive(_ reply: GuardReply) {
    if case .carrier(let isUp) = reply {
      hasCarrier = isUp
      return reportConditions()
    }
    if case .ready = reply { reportConditions() }
    onReply(reply)
  }

  private func reportConditions() {
    let now = NodeRuntime.BootClock.now()
    var assumed: [HostCondition.Kind] = [.unitManageable, .unitContained, .unitActive]
    if endpoint == .vipguard {
      assumed = [.trafficPasses]
      let reason =
        hasCarrier
        ? "vipguard is older than kvnode and does not monitor the host; restart it"
        : "the link is down; see ip link show"
      onReply(.condition(.init(.addressUsable, hasCarrier ? .isTrue : .isFalse, reason, at: now)))
    }
    for kind in assumed { onReply(.condition(HostCondition(kind, .isTrue, at: now))) }
    timer?.cancel()
    timer = loop.schedule(after: HostCondition.reportInterval) { [weak self] in
      self?.reportConditions()
    }
  }
}
