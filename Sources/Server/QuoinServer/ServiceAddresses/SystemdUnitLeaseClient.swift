import ClientProtocol
import Determinism
import Glibc
import GuardProtocol
import NIOCore
import NetworkTypes
import NodeRuntime
import PeerProtocol
import RaftTypes
import WriteAheadLog

/// Starts and stops the systemd unit of a service address through the unit's supervisor
/// (`SystemdUnitSupervisor`). The supervisor keeps the unit running only while this client renews
/// its lease.
final class SystemdUnitLeaseClient {
  var changed: () -> Void = {}
  /// Called with the reason if the systemd unit stops or fails to start, or its supervisor
  /// disconnects, while this node holds the address.
  var failed: (String) -> Void = { _ in }

  /// True until the systemd unit's supervisor first responds or the connection to it fails.
  private(set) var isPending = true

  private var isControlled = false
  private let unit: ManagedSystemdUnit
  private let link: VIPGuardClient
  private let loop: any EventLoop
  /// The lease that allows the systemd unit to run. Non-nil for as long as the unit may be running.
  private var lease: (term: Term, until: Instant)?
  private var stopping: (done: EventLoopPromise<Void>, timer: Scheduled<Void>)?

  init(
    _ unit: ManagedSystemdUnit, at address: IPAddress,
    _ context: LocalServiceAddressManager.SharedDependencies
  ) {
    (self.unit, loop) = (unit, context.loop)
    link = VIPGuardClient(
      guardSocket: SystemdUnitPaths.path(of: unit.name), on: loop, log: context.log
    ) {
      .assignmentReleased($0.number)
    }
    link.sendsReleaseNotice = false
    let hello = GuardHello(
      cluster: context.identity.cluster, node: context.identity.node,
      addresses: [.init(address: address, interface: "lo")],
      lifetimeSeconds: min(max(unit.stopSeconds, 2), 60), port: context.port)
    link.handshake = { .success(.serve(hello)) }
    link.onEvent = { [weak self] in self?.handle($0) }
  }

  /// Connects to the systemd unit's supervisor. The supervisor then stops the unit if it is already
  /// running.
  func takeControl() {
    guard !isControlled else { return }
    isControlled = true
    link.connect()
  }

  var problem: String? {
    let isAllowed =
      isPending ? access(SystemdUnitPaths.path(of: unit.name), F_OK) == 0 : link.problem == nil
    guard !isAllowed else { return nil }
    return "\(unit.name) is not allowed on this host (kvctl setup --unit), or another address "
      + "manages it"
  }

  func start(_ term: Term, until: Instant) {
    guard link.claim(term, until: until) == nil else { return failed("cannot start \(unit.name)") }
    lease = (term, until)
  }

  func renew(_ term: Term, until: Instant) {
    guard stopping == nil, let old = lease, old.term == term else { return }
    lease = (term, max(old.until, until))
    link.renew(term, until: until)
  }

  /// Stops the systemd unit. The future completes when the supervisor confirms the stop. Without a
  /// confirmation, it completes after the remaining lease time plus the unit's stop timeout, which
  /// gives the supervisor time to kill the unit.
  func stop() -> EventLoopFuture<Void> {
    if let stopping { return stopping.done.futureResult }
    guard let lease else { return loop.makeSucceededVoidFuture() }
    let done = loop.makePromise(of: Void.self)
    let wait = lease.until.since(BootClock.now()) + unit.stopTimeout
    stopping = (done, loop.schedule(after: wait) { [self] in hasStopped() })
    link.release(lease.term)
    return done.futureResult
  }

  /// Stops the systemd unit, then disconnects from its supervisor.
  func close() -> EventLoopFuture<Void> {
    stop().assumeIsolated().map { [link] in link.stop() }.nonisolated()
  }

  private func hasStopped() {
    lease = nil
    guard let (done, timer) = stopping.take() else { return }
    timer.cancel()
    done.succeed()
  }

  private func handle(_ event: VIPGuardClient.Event) {
    isPending = false
    switch event {
    case .released(let term): if term == lease?.term { hasStopped() }
    case .lost(let term?, _) where term == lease?.term,
      .refused(let term, _) where term == lease?.term:
      hasStopped()
      failed("\(unit.name) stopped or failed to start; see journalctl -u \(unit.name)")
    case .disconnected:
      if lease != nil, stopping == nil {
        failed("lost the connection to the vipguard that manages \(unit.name)")
      }
      changed()
    case .ready, .changed: changed()
    case .lost, .refused, .claimed, .detected: break
    }
  }
}
