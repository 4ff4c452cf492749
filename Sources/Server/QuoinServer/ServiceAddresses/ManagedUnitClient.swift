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

/// Holds a lease on an address's managed systemd unit through the unit's `ManagedUnitSupervisor`.
final class ManagedUnitClient {
  var changed: () -> Void = {}
  /// The unit has stopped or does not start, although its address is held.
  var failed: (String) -> Void = { _ in }

  /// The unit's holder has neither responded nor failed yet.
  private(set) var isPending = true

  private var isControlled = false
  private let unit: ManagedSystemdUnit
  private let link: GuardClient
  private let loop: any EventLoop
  /// While the unit may be running.
  private var lease: (term: Term, until: Instant)?
  private var stopping: (done: EventLoopPromise<Void>, timer: Scheduled<Void>)?

  init(_ unit: ManagedSystemdUnit, at address: IPAddress, _ context: ServiceAddressHost.Context) {
    (self.unit, loop) = (unit, context.loop)
    link = GuardClient(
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

  /// Connects to the unit's holder, which stops the unit if it is running.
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

  /// Completes when the stop is confirmed, or the unit's holder has had its time to kill it.
  func stop() -> EventLoopFuture<Void> {
    if let stopping { return stopping.done.futureResult }
    guard let lease else { return loop.makeSucceededVoidFuture() }
    let done = loop.makePromise(of: Void.self)
    let wait = lease.until.since(BootClock.now()) + unit.stopTimeout
    stopping = (done, loop.schedule(after: wait) { [self] in hasStopped() })
    link.release(lease.term)
    return done.futureResult
  }

  /// Stops the unit and gives up its holder.
  func close() -> EventLoopFuture<Void> {
    stop().assumeIsolated().map { [link] in link.stop() }.nonisolated()
  }

  private func hasStopped() {
    lease = nil
    guard let (done, timer) = stopping.take() else { return }
    timer.cancel()
    done.succeed()
  }

  private func handle(_ event: GuardClient.Event) {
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
