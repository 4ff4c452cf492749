internal import ClientServices
internal import NIOCore

/// Runs one phase of a drain, by visiting the connections in passes until none needs more time.
///
/// Polling keeps the bookkeeping out of the request path, and the kernel has no event for "all data
/// is acknowledged".
final class ConnectionDrain {
  private let listeners: [Listener]
  private let phase: Listener.Phase
  private let isStopping: Bool
  private let loop: any EventLoop
  private let services: ClientRequestDispatcher
  private let deadline: NIODeadline
  private let clientTimeout: TimeAmount
  private var completion: EventLoopPromise<Void>?
  private var isFinished = false

  /// The connections that the current pass has yet to visit, and the result of those it has.
  private var unvisited: [ClientConnection] = []
  private var progress = DrainProgress.finished
  /// The current pass abandons the connections that wait for no more than this.
  private var timedOut = DrainProgress.finished

  /// The time that clients have had. It excludes stalls of the event loop.
  private var elapsed = TimeAmount.zero
  private var elapsedAtLastWork = TimeAmount.zero
  private var lastStep: NIODeadline

  init(
    _ listeners: [Listener], _ phase: Listener.Phase, of server: HTTPServer,
    within timeout: TimeAmount
  ) {
    (self.listeners, self.phase) = (listeners, phase)
    (isStopping, loop, services) = (server.isStopping, server.loop, server.services)
    (lastStep, deadline) = (loop.now, loop.now + timeout)
    // Only at the virtual IP does waiting for one client pause the others.
    clientTimeout = phase == .draining && !isStopping ? server.limits.drainClientTimeout : timeout
  }

  func start() -> EventLoopFuture<Void> {
    guard !isFinished else { return loop.makeSucceededVoidFuture() }
    let promise = loop.makePromise(of: Void.self)
    completion = promise
    step()
    return promise.futureResult
  }

  func finish() {
    (isFinished, unvisited) = (true, [])
    completion.take()?.succeed()
  }

  private var isOverdue: Bool { timedOut > .finished || elapsed >= clientTimeout }

  private func step() {
    guard !isFinished else { return }
    elapsed += min(loop.now - lastStep, Limits.drainStall)
    lastStep = loop.now
    if unvisited.isEmpty { beginPass() }
    for _ in 0..<Limits.drainBatch {
      guard let connection = unvisited.popLast() else { break }
      progress = max(progress, visit(connection))
    }
    if unvisited.isEmpty, progress <= timedOut { return finish() }
    // A long pass must not use up the time that the replica allows for the second phase.
    if phase == .endingKeepAlive, loop.now >= deadline { return finish() }
    if progress == .waitingForNode { elapsedAtLastWork = elapsed }
    scheduleStep(afterTasks: Limits.drainTaskDepth)
  }

  /// NIO polls its sockets only when no task is due. A timer set now would expire during the work
  /// that this step has deferred, and a long pass would cut the node off from its peers.
  private func scheduleStep(afterTasks depth: Int) {
    guard depth == 0 else {
      return loop.assumeIsolated().execute { self.scheduleStep(afterTasks: depth - 1) }
    }
    let delay = unvisited.isEmpty ? Limits.drainInterval : Limits.drainBatchInterval
    loop.assumeIsolated().scheduleTask(in: delay) { self.step() }
  }

  private func beginPass() {
    let extra = listeners.contains(where: \.awaitsRetransmission) ? Limits.retransmission : .zero
    // A request may have arrived since the last pass, and the clients' timeout must not fail it.
    timedOut = elapsed - elapsedAtLastWork >= clientTimeout + extra ? .waitingForClient : .finished
    if loop.now >= deadline { timedOut = .waitingForNode }
    // A password hash takes longer than a whole handover, and etcd's clients log in again after
    // each one. Waiting for it in the first phase pauses nobody.
    let awaitsHash = phase == .endingKeepAlive && services.pendingVerifications > 0
    progress = awaitsHash ? .waitingForNode : .finished
    for listener in listeners {
      if phase == .draining || isStopping,
        !listener.stopAccepting(closes: isStopping || !listener.isStandby, isOverdue: isOverdue)
      {
        progress = .waitingForClient
      }
      unvisited += listener.connections.values
    }
  }

  private func visit(_ connection: ClientConnection) -> DrainProgress {
    guard phase == .draining else { return connection.endKeepAlive() }
    let progress = connection.drain(isOverdue: isOverdue)
    if progress == .finished {
      connection.closeSocket()
    } else if progress <= timedOut {
      connection.abandonDrain()
    }
    return progress
  }
}
