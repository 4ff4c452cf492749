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

/// Holds the VIP in `interface` mode, using a `VIPGuardClient` and the node's listeners on the
/// address.
final class InterfaceVIPDriver: VIPDriver {
  var submit: (ReplicaInput) -> Void = { _ in }
  private let hello: GuardHello
  private let host: VIPGuardClient
  private let times: Settings
  private let loop: any EventLoop
  private let server: HTTPServer
  private let log: Logger
  private var listener: StandbyVIPListener?
  private var problem = VIPProblemReporter()
  private var firstResponse: EventLoopPromise<Void>?

  /// The maximum wait at startup for vipguard's first response, which normally arrives within
  /// milliseconds.
  private static let startTimeout = TimeSpan.seconds(2)

  init(
    _ hello: GuardHello, guardSocket: String, times: Settings, server: HTTPServer,
    on loop: any EventLoop, log: Logger
  ) {
    (self.hello, self.times, self.server, self.loop, self.log) = (hello, times, server, loop, log)
    host = VIPGuardClient(guardSocket: guardSocket, on: loop, log: log) { .addressReleased($0) }
    host.handshake = { .success(.hello(hello)) }
    host.onEvent = { [weak self] in self?.handle($0) }
  }

  /// Connects to vipguard and starts the VIP listeners. Waits up to `startTimeout` for vipguard's
  /// first response, so that the node knows which fencing mechanism this host supports before it
  /// first acquires the VIP.
  func start() -> EventLoopFuture<Void> {
    let response = loop.makePromise(of: Void.self)
    firstResponse = response
    let timer = loop.schedule(after: Self.startTimeout) { self.firstResponse.take()?.succeed() }
    host.connect()
    return response.futureResult.assumeIsolated().flatMap { [self] in
      timer.cancel()
      server.vipConnectionObserver = self
      let listener = StandbyVIPListener(
        on: hello.addresses.map(\.address), port: hello.port, server, loop
      ) { [weak self] in self?.reportProblem() }
      self.listener = listener
      reportProblem()
      return listener.start()
    }.nonisolated()
  }

  func stop() -> EventLoopFuture<Void> {
    listener?.stop()
    host.stop()
    return loop.makeSucceededVoidFuture()
  }

  func setNoticeRecipients(_ noticeRecipients: ReleaseNoticeRecipients) {
    host.noticeRecipients = noticeRecipients
  }

  func announce() {
    if let term = host.held { host.send(.announce(term)) }
  }

  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>? {
    switch action {
    case .probe: host.send(.probe)
    case .claim(let term, let until):
      let rejection =
        (host.problem ?? listener?.failure).map { .unavailable($0) }
        ?? host.claim(term, until: until)
      if let rejection { submit(.address(.refused(term, rejection))) }
    case .renew(let term, let until): host.renew(term, until: until)
    case .release:
      if server.holdsVirtualAddress { log.notice("releasing the VIP") }
      server.resetVirtualAddress()
      if host.held == nil, let term = host.term { submit(.address(.refused(term, .busy))) }
      return host.leaseEnd == nil ? nil : host.release(host.term ?? .zero)
    case .announce(let term): host.send(.announce(term))
    // A failure to request tickle ACKs is ignored: the previous holder's clients then detect their
    // dead connections by timeout.
    case .tickle(let flows): host.send(.tickle(flows))
    }
    return nil
  }

  private func handle(_ event: VIPGuardClient.Event) {
    switch event {
    case .ready(let statuses):
      for (entry, status) in zip(hello.addresses, statuses) { logTier(status.tier, of: entry) }
      if let tier { submit(.addressLeasePolicy(VIPConfiguration.leasePolicy(tier, times))) }
    case .detected: break
    case .changed, .released: break
    case .claimed(let term):
      server.admitToVirtualAddress()
      log.notice("holds the VIP in term \(term.number)")
      submit(.address(.claimed(term)))
    case .refused(let term, let rejection):
      log.info("vipguard rejected the VIP claim in term \(term.number): \(rejection.message)")
      submit(.address(.refused(term, rejection)))
    case .lost(let term, let loss):
      server.resetVirtualAddress()
      guard let term else { return }
      log.error("lost the VIP in term \(term.number): \(loss)")
      submit(.address(.lost(term, loss)))
    case .disconnected(let held, let claiming):
      server.resetVirtualAddress()
      // Report the VIP as lost even if this node was still acquiring it. vipguard may have added
      // the address and then, on disconnect, notified the peers that it was released.
      if let term = held ?? claiming { submit(.address(.lost(term, .guardGone))) }
      if let claiming { submit(.address(.refused(claiming, .unavailable(host.problem ?? "")))) }
    }
    reportProblem()
    firstResponse.take()?.succeed()
  }

  private func reportProblem() {
    let carrier = host.hasCarrier ? nil : "the link of \(hello.addresses[0].interface) is down"
    problem.update(host.problem ?? listener?.failure ?? carrier, log, submit)
  }

  private func logTier(_ tier: GuardFencingTier, of entry: GuardHello.InterfaceAddress) {
    let name = "\(entry.address) on \(entry.interface)"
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

  /// The weakest fencing mechanism used for any of the VIPs. It determines how long the next leader
  /// must wait before taking them over.
  private var tier: FencingTier? {
    host.statuses.map { $0.allSatisfy { $0.tier == .fence } ? .gate : .lifetime }
  }

  var report: VIPReport {
    let now = BootClock.now()
    var report = VIPReport()
    report.mode = .interface
    report.endpoints = hello.addresses.map {
      HostPort(host: "\($0.address)", port: hello.port).description
    }
    report.interface = hello.addresses.first?.interface
    report.remark = problem.reason ?? ""
    report.tier = tier ?? .none
    for status in host.statuses ?? [] where problem.reason == nil {
      if case .lifetimeOnly(let reason) = status.tier { report.remark = reason }
    }
    report.hardware = host.statuses?.first?.hardware.description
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

extension InterfaceVIPDriver: VIPConnectionObserver {
  func opened(local: SocketAddress, remote: SocketAddress) {
    if let flow = Flow(local, remote) { submit(.flows(opened: [flow], closed: [])) }
  }

  func closed(local: SocketAddress, remote: SocketAddress) {
    if let flow = Flow(local, remote) { submit(.flows(opened: [], closed: [flow])) }
  }
}

extension Flow {
  /// Creates a flow from a connection's socket addresses. Returns nil unless both are IP addresses
  /// of the same family.
  fileprivate init?(_ local: SocketAddress, _ remote: SocketAddress) {
    guard let own = local.ipAddress.flatMap({ IPAddress($0) }),
      let other = remote.ipAddress.flatMap({ IPAddress($0) }), own.family == other.family,
      let ownPort = local.port.flatMap({ UInt16(exactly: $0) }),
      let otherPort = remote.port.flatMap({ UInt16(exactly: $0) })
    else { return nil }
    self.init(local: own, localPort: ownPort, remote: other, remotePort: otherPort)
  }
}
