internal import ClientServices
internal import LoopEnvironment
internal import NIOCore

/// Runs one phase of a drain, by visiting the connections in passes until none needs more time.
///
/// Polling keeps the bookkeeping out of the request path, and the kernel has no event for "all data
/// is acknowledged".
final class ConnectionDrain {
  private let listeners: [Listener]
  private let phase: Listener.Phase
  private let loop: any EventLoop
  private let services: ClientRequestDispatcher
  private let batches: BatchScheduler
  private var completion: EventLoopPromise<Void>?
  private var isFinished = false

  /// The connections that the current pass has yet to visit, and the result of those it has.
  private var unvisited: [ClientConnection] = []
  private var progress = DrainProgress.finished
  /// The current pass abandons each unfinished connection whose progress is at most this value.
  private var timedOut = DrainProgress.finished

  /// Whether connections may arrive that the current pass does not cover.
  private var expectsConnections = false

  private var clock: DrainClock
  private var elapsedAtLastWork = TimeAmount.zero

  init(_ listeners: [Listener], _ phase: Listener.Phase, of server: HTTPServer, _ clock: DrainClock)
  {
    (self.listeners, self.phase, self.clock) = (listeners, phase, clock)
    (loop, services, batches) = (server.loop, server.services, server.batches)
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

  private var isOverdue: Bool { timedOut > .finished || clock.isOverdue }

  private func step() {
    guard !isFinished else { return }
    clock.advance(to: loop.now)
    if unvisited.isEmpty { beginPass() }
    for _ in 0..<Limits.closeBatch {
      guard let connection = unvisited.popLast() else { break }
      progress = max(progress, visit(connection))
    }
    if unvisited.isEmpty, progress <= timedOut, !expectsConnections { return finish() }
    // Stop ending keep-alives at the deadline, even mid-pass, to leave time for `.draining`.
    if phase == .endingKeepAlive, clock.isExpired { return finish() }
    if progress == .waitingForNode { elapsedAtLastWork = clock.elapsed }
    let delay = unvisited.isEmpty ? Limits.drainInterval : BatchScheduler.interval
    batches.schedule(after: delay, step)
  }

  private func beginPass() {
    let sockets = listeners.compactMap(\.socket)
    expectsConnections = !clock.isExpired && sockets.contains(where: \.expectsConnections)
    for listener in listeners {
      // Restart the client timeout, because a new connection has been waiting for this server.
      if listener.hasNewConnections { elapsedAtLastWork = clock.elapsed }
      listener.hasNewConnections = false
      unvisited += listener.connections.values
    }
    let extra = sockets.contains(where: \.awaitsRetransmission) ? Limits.retransmission : .zero
    // Count the client timeout from the node's last work, so that it cannot fail a new request.
    let waited = clock.elapsed - elapsedAtLastWork
    timedOut = waited >= clock.clientTimeout + extra ? .waitingForClient : .finished
    if clock.isExpired { timedOut = .waitingForNode }
    // Wait for pending password checks now, while clients are still served. A check takes longer
    // than a whole VIP handover, and etcd's clients log in again after each handover.
    let awaitsHash = phase == .endingKeepAlive && services.pendingVerifications > 0
    progress = awaitsHash ? .waitingForNode : .finished
  }

  private func visit(_ connection: ClientConnection) -> DrainProgress {
    guard phase == .draining else { return connection.endKeepAlive() }
    // Past half of the drain's time, a new TLS handshake would not leave time for its request.
    if clock.isPastMidpoint, connection.queuedTLSInput?.kind == .clientHello {
      connection.closeSocket()
    }
    let progress = connection.drain(isOverdue: isOverdue)
    if progress == .finished {
      connection.closeSocket()
    } else if progress <= timedOut {
      connection.abandonDrain()
    }
    return progress
  }
}
