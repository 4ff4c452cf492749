package import AddressHosting
package import Determinism
package import Logging
package import NIOCore
internal import NodeRuntime
internal import ProcessSupport

/// Runs a `HostReconciler` with real sockets, processes and time. Confined to one event loop.
package final class HostingRuntime<Host: HostReconciler> {
  package private(set) var host: Host
  package var onReport: (HostingReport) -> Void = { _ in }
  /// Called after the actions of each step have been started.
  package var onStep: () -> Void = {}

  private let guards: GuardTransport
  private let tasks: HostTaskRunner?
  private let loop: any EventLoop
  private let log: Logger
  private var timer: (at: Instant, task: Scheduled<Void>)?
  private var isFlushScheduled = false
  private var isStopped = false

  /// - Parameter tasks: nil for a host that starts none.
  package init(
    _ host: Host, guardSocket: String, tasks: HostTaskRunner? = nil, on loop: any EventLoop,
    log: Logger
  ) {
    (self.host, self.tasks, self.loop, self.log) = (host, tasks, loop, log)
    guards = GuardTransport(guardSocket: guardSocket, on: loop)
    guards.onEvent = { [weak self] in self?.handle($0) }
    tasks?.onEvent = guards.onEvent
  }

  /// Changes the host, and performs the actions at the end of the event-loop iteration, so that the
  /// requests for all addresses share a packet.
  package func update(_ change: (inout Host, Instant) -> Void) {
    change(&host, BootClock.now())
    guard !isFlushScheduled else { return }
    isFlushScheduled = true
    loop.assumeIsolated().execute { [self] in
      isFlushScheduled = false
      flush()
    }
  }

  /// Changes the host, and performs the actions before returning.
  package func updateNow(_ change: (inout Host, Instant) -> Void) {
    change(&host, BootClock.now())
    flush()
  }

  package func setNoticeRecipients(_ recipients: ReleaseNoticeRecipients) {
    guards.noticeRecipients = recipients
    handle(.peersChanged)
  }

  /// Closes the sockets, which makes vipguard release whatever is still held.
  package func stop() {
    isStopped = true
    timer.take()?.task.cancel()
    guards.closeAll()
  }

  private func handle(_ event: HostingEvent) { update { $0.handle(event, at: $1) } }

  private func flush() {
    let actions = host.takeActions()
    guard !isStopped else { return }
    for action in actions { perform(action) }
    guards.flush()
    armTimer()
    onStep()
  }

  private func perform(_ action: HostingAction) {
    switch action {
    case .open(let channel, let endpoint, let handshake): guards.open(channel, endpoint, handshake)
    case .send(let channel, let request): guards.send(request, on: channel)
    case .registerNotice(let channel, let notice): guards.register(notice, on: channel)
    case .close(let channel): guards.close(channel)
    case .start(let id, let task): tasks?.start(task, as: id)
    case .cancel(let id): tasks?.cancel(id)
    case .report(let report): onReport(report)
    case .log(.info, let text): log.info("\(text)")
    case .log(.notice, let text): log.notice("\(text)")
    case .log(.warning, let text): log.warning("\(text)")
    case .log(.error, let text): log.error("\(text)")
    }
  }

  /// Resets the timer only for an earlier deadline. Every lease renewal moves the deadline later,
  /// and waking too early is cheaper than resetting the timer each time.
  private func armTimer() {
    let deadline = host.nextDeadline
    guard deadline < timer?.at ?? .distantFuture else { return }
    timer?.task.cancel()
    let task = loop.schedule(after: deadline.since(BootClock.now())) { [weak self] in
      self?.timer = nil
      self?.updateNow { $0.tick(at: $1) }
    }
    timer = (deadline, task)
  }
}
