import AddressHosting
import AddressOwnership
import AddressRuntime
import ClientProtocol
import Determinism
import GuardProtocol
import HTTPAPI
import LinuxNetwork
import Logging
import NIOCore
import NetworkTypes
import NodeRuntime
internal import ProcessSupport
import RaftCore
import Replica

/// Holds the VIP in `interface` mode: connects a `VIPHost` to the replica and the client listeners.
final class InterfaceVIPDriver: VIPDriver {
  var submit: (ReplicaInput) -> Void = { _ in }
  private let hello: GuardHello
  private let runtime: HostingRuntime<VIPHost>
  private let times: Settings
  private let loop: any EventLoop
  private let listeners: ClientListeners
  private let log: Logger
  private lazy var drainer = VIPConnectionDrainer(listeners)
  private var listener: StandbyVIPListener?
  private var problem = VIPProblemReporter()
  /// Why vipguard cannot tell whether traffic passes.
  private var guardDoubt: String?
  /// The addresses outside this host's subnets that no client has reached here. Only a route makes
  /// them reachable, and the host cannot see whether the routers have one.
  private var unproven: [IPAddress] = []
  private var proven: Set<IPAddress> = []
  private var started: EventLoopPromise<Void>?
  private var released: EventLoopPromise<Void>?
  /// Set while a release waits for TCP resets to be sent to clients. They must go out first,
  /// because the nftables fence would drop them.
  private var resetting: EventLoopFuture<Void>?

  init(
    _ hello: GuardHello, guardSocket: String, times: Settings, listeners: ClientListeners,
    on loop: any EventLoop, log: Logger
  ) {
    (self.hello, self.times, self.listeners, self.loop, self.log) = (
      hello, times, listeners, loop, log
    )
    let host = VIPHost(hello, seed: .random(in: .min ... .max), at: BootClock.now())
    runtime = HostingRuntime(host, guardSocket: guardSocket, on: loop, log: log)
    runtime.onReport = { [weak self] in self?.handle($0) }
    runtime.onStep = { [weak self] in self?.completePendingPromises() }
  }

  func start() -> EventLoopFuture<Void> {
    let promise = loop.makePromise(of: Void.self)
    started = promise
    runtime.updateNow { $0.tick(at: $1) }
    return promise.futureResult.assumeIsolated().flatMap { [self] in
      listeners.vipConnectionObserver = self
      let listener = StandbyVIPListener(
        on: hello.addresses.map(\.address), port: hello.port, listeners, loop
      ) { [weak self] in
        self?.runtime.update { $0.setListenerProblem(self?.listener?.failure, at: $1) }
      }
      self.listener = listener
      return listener.start()
    }.nonisolated()
  }

  func stop() -> EventLoopFuture<Void> {
    listener?.stop()
    performPendingRelease()
    runtime.stop()
    released.take()?.succeed()
    return loop.makeSucceededVoidFuture()
  }

  func setNoticeRecipients(_ noticeRecipients: ReleaseNoticeRecipients) {
    runtime.setNoticeRecipients(noticeRecipients)
  }

  func announce() {
    if resetting == nil, let term = runtime.host.heldTerm { _ = perform(.announce(term)) }
  }

  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>? {
    if action == .checkPath, resetting != nil { return nil }
    if action != .release {
      // Pass a pending release to `VIPHost` first, so that it sees the actions in order.
      performPendingRelease()
      runtime.updateNow { $0.perform(action, at: $1) }
      return nil
    }
    if resetting == nil {
      let reset = drainer.reset(leaseLeft: .milliseconds(report.leaseLeftMilliseconds ?? 0))
      resetting = reset
      reset.assumeIsolated().whenComplete { _ in
        if self.resetting === reset { self.performPendingRelease() }
      }
    }
    guard isReleasing else { return nil }
    released = released ?? loop.makePromise()
    return released?.futureResult
  }

  private var isReleasing: Bool { resetting != nil || runtime.host.isReleasing }

  private func performPendingRelease() {
    if resetting.take() != nil { runtime.updateNow { $0.perform(.release, at: $1) } }
  }

  var report: VIPReport { runtime.host.report(at: BootClock.now()) }

  private func completePendingPromises() {
    if runtime.host.hasStarted { started.take()?.succeed() }
    if !isReleasing { released.take()?.succeed() }
  }

  private func reportDoubt() {
    let outside = unproven.first.map {
      "\($0) is in none of this host's subnets, and no client has connected to it; correct "
        + "vip.address, unless routers send it to this network"
    }
    submit(.addressUnverified(guardDoubt ?? outside))
  }

  private func handle(_ report: HostingReport) {
    switch report {
    case .vip(let event):
      submit(.address(event))
      guard case .claimed = event else { break }
      unproven = hello.addresses.map(\.address).filter {
        !proven.contains($0) && HostInterface.reaching($0) == nil
      }
      reportDoubt()
    case .vipTier(let tier): submit(.addressLeasePolicy(VIPConfiguration.leasePolicy(tier, times)))
    case .vipProblem(let reason): problem.update(reason, log, submit)
    case .vipUnverified(let reason):
      guardDoubt = reason
      reportDoubt()
    case .path(let report): submit(.path(report))
    case .servesVIP(true): listeners.admitToVirtualAddress()
    case .servesVIP(false):
      drainer.cancel()
      listeners.resetVirtualAddress()
    case .drainVIP(let step):
      guard resetting == nil else { break }
      drainer.run(step) { [runtime] in runtime.update { $0.complete(step, at: $1) } }
    case .resumeVIP: drainer.resume()
    case .vipDrained: submit(.addressDrained)
    case .service, .serviceExpiryMargin, .balancer: break
    }
  }
}

extension InterfaceVIPDriver: VIPConnectionObserver {
  func opened(local: SocketAddress, remote: SocketAddress) {
    guard let flow = Flow(local, remote) else { return }
    submit(.flows(opened: [flow], closed: []))
    guard flow.remote != flow.local, let index = unproven.firstIndex(of: flow.local) else { return }
    proven.insert(unproven.remove(at: index))
    reportDoubt()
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
