import ClientProtocol
import Determinism
import GuardProtocol
import HTTPAPI
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import VirtualIP

/// The virtual IP in mode interface: an `AddressHost`, and the node's listeners on the address.
final class GuardedAddress: NodeAddress {
  var offer: (ReplicaInput) -> Void = { _ in }
  private let hello: GuardHello
  private let host: AddressHost
  private let times: Settings
  private let loop: any EventLoop
  private let server: HTTPServer
  private let log: Logger
  private var listening: AdvanceListening?
  private var obstacle = AddressObstacle()
  private var firstResponse: EventLoopPromise<Void>?

  /// The guard responds within milliseconds, unless it is frozen.
  private static let startTimeout = TimeSpan.seconds(2)

  init(
    _ hello: GuardHello, guardSocket: String, times: Settings, server: HTTPServer,
    on loop: any EventLoop, log: Logger
  ) {
    (self.hello, self.times, self.server, self.loop, self.log) = (hello, times, server, loop, log)
    host = AddressHost(guardSocket: guardSocket, on: loop, log: log) { .addressReleased($0) }
    host.greeting = { .success(.hello(hello)) }
    host.onEvent = { [weak self] in self?.handle($0) }
  }

  /// Completes after the guard's first response, so that the node's first claim has the right
  /// terms.
  func start() -> EventLoopFuture<Void> {
    let response = loop.makePromise(of: Void.self)
    firstResponse = response
    let timer = loop.schedule(after: Self.startTimeout) { self.firstResponse.take()?.succeed() }
    host.connect()
    return response.futureResult.assumeIsolated().flatMap { [self] in
      timer.cancel()
      server.virtualConnectionWatcher = self
      let listening = AdvanceListening(
        on: hello.places.map(\.address), port: hello.port, server, loop
      ) { [weak self] in self?.reportObstacle() }
      self.listening = listening
      reportObstacle()
      return listening.start()
    }.nonisolated()
  }

  func stop() -> EventLoopFuture<Void> {
    listening?.stop()
    host.stop()
    return loop.makeSucceededVoidFuture()
  }

  func heirsChanged(_ heirs: Heirs) { host.heirs = heirs }

  func announce() {
    if let term = host.held { host.send(.announce(term)) }
  }

  func perform(_ action: AddressAction) -> EventLoopFuture<Void>? {
    switch action {
    case .probe: host.send(.probe)
    case .claim(let term, let until):
      let refusal =
        (host.obstacle ?? listening?.complaint).map { .unavailable($0) }
        ?? host.claim(term, until: until)
      if let refusal { offer(.address(.refused(term, refusal))) }
    case .renew(let term, let until): host.renew(term, until: until)
    case .release:
      if server.holdsVirtualAddress { log.notice("releasing the VIP") }
      server.resetVirtualAddress()
      if host.held == nil, let term = host.term { offer(.address(.refused(term, .busy))) }
      return host.leaseEnd == nil ? nil : host.release(host.term ?? .zero)
    case .announce(let term): host.send(.announce(term))
    // If it cannot be sent, those clients wait for their own timeout.
    case .tickle(let flows): host.send(.tickle(flows))
    }
    return nil
  }

  private func handle(_ event: AddressHost.Event) {
    switch event {
    case .ready(let standings):
      for (place, standing) in zip(hello.places, standings) { logTier(standing.tier, of: place) }
      if let tier { offer(.addressTerms(VirtualAddress.terms(tier, times))) }
    case .detected: break
    case .changed, .released: break
    case .claimed(let term):
      server.admitToVirtualAddress()
      log.notice("holds the VIP in term \(term.number)")
      offer(.address(.claimed(term)))
    case .refused(let term, let refusal):
      log.info("vipguard rejected the VIP claim in term \(term.number): \(refusal.sentence)")
      offer(.address(.refused(term, refusal)))
    case .lost(let term, let loss):
      server.resetVirtualAddress()
      guard let term else { return }
      log.error("lost the VIP in term \(term.number): \(loss)")
      offer(.address(.lost(term, loss)))
    case .disconnected(let held, let claiming):
      server.resetVirtualAddress()
      // A pending claim may have been granted, and the guard may have told the peers of its end.
      if let term = held ?? claiming { offer(.address(.lost(term, .guardGone))) }
      if let claiming { offer(.address(.refused(claiming, .unavailable(host.obstacle ?? "")))) }
    }
    reportObstacle()
    firstResponse.take()?.succeed()
  }

  private func reportObstacle() {
    let carrier = host.hasCarrier ? nil : "the link of \(hello.places[0].interface) is down"
    obstacle.becomes(host.obstacle ?? listening?.complaint ?? carrier, log, offer)
  }

  private func logTier(_ tier: GuardTier, of place: GuardHello.Place) {
    let name = "\(place.address) on \(place.interface)"
    guard case .lifetimeOnly(let reason) = tier else {
      return log.info("vipguard is ready for \(name), fenced by nftables and address expiry")
    }
    log.warning(
      """
      vipguard has no nftables fence for \(name) (\(reason)): if this node hangs, it keeps the \
      VIP for up to \(hello.lifetimeSeconds) s longer
      """
    )
  }

  /// The cluster has to wait for the weakest of the addresses.
  private var tier: AddressTier? {
    host.standings.map { $0.allSatisfy { $0.tier == .gate } ? .gate : .lifetime }
  }

  var report: AddressReport {
    let now = BootClock.now()
    var report = AddressReport()
    report.mode = .interface
    report.endpoints = hello.places.map {
      HostPort(host: "\($0.address)", port: hello.port).description
    }
    report.interface = hello.places.first?.interface
    report.remark = obstacle.reason ?? ""
    report.tier = tier ?? .none
    for standing in host.standings ?? [] where obstacle.reason == nil {
      if case .lifetimeOnly(let reason) = standing.tier { report.remark = reason }
    }
    report.hardware = host.standings?.first?.hardware.description
    report.heldTerm = host.held
    report.leaseLeftMilliseconds = host.held == nil ? nil : host.leaseEnd?.since(now).milliseconds
    report.announcedMillisecondsAgo = host.announced.map { now.since($0).milliseconds }
    report.conflicts = host.conflicts
    report.lastConflict = host.lastConflict.map {
      .init(hardware: $0.host.description, millisecondsAgo: now.since($0.at).milliseconds)
    }
    return report
  }
}

extension GuardedAddress: VirtualConnectionWatcher {
  func opened(local: SocketAddress, remote: SocketAddress) {
    if let flow = Flow(local, remote) { offer(.flows(opened: [flow], closed: [])) }
  }

  func closed(local: SocketAddress, remote: SocketAddress) {
    if let flow = Flow(local, remote) { offer(.flows(opened: [], closed: [flow])) }
  }
}

extension Flow {
  /// Nil unless it is TCP over IP.
  fileprivate init?(_ local: SocketAddress, _ remote: SocketAddress) {
    guard let own = local.ipAddress.flatMap({ IPAddress($0) }),
      let other = remote.ipAddress.flatMap({ IPAddress($0) }), own.family == other.family,
      let ownPort = local.port.flatMap({ UInt16(exactly: $0) }),
      let otherPort = remote.port.flatMap({ UInt16(exactly: $0) })
    else { return nil }
    self.init(local: own, localPort: ownPort, remote: other, remotePort: otherPort)
  }
}
