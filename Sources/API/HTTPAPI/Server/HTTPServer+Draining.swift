internal import LoopEnvironment
internal import NIOCore

/// One server's part in the drains and resets that `ClientListeners` coordinates.
extension HTTPServer {
  func begin(
    _ phase: Listener.Phase, _ scope: DrainScope, _ clock: DrainClock
  ) -> EventLoopFuture<Void> {
    isStopping = scope == .all
    let covered = listeners.filter { isStopping || $0.isVirtual }
    for listener in covered { listener.phase = max(listener.phase, phase) }
    let drain = ConnectionDrain(covered, phase, of: self, clock)
    let previous = activeDrain
    activeDrain = drain
    previous?.finish()
    flushDelayedRejections()
    return drain.start()
  }

  func resumeVirtualAddress() {
    for listener in listeners where listener.isVirtual { listener.phase = .serving }
    activeDrain.take()?.finish()
  }

  /// Completes when the connections of a released virtual IP have been reset.
  func resetRevokedConnections() -> EventLoopFuture<Void> {
    if !isStopping { activeDrain.take()?.finish() }
    var waiting = exchange(&unadopted, with: AdoptionQueue())
    while let accepted = waiting.popFirst() {
      if accepted.permit.isRevoked {
        closes.submit { self.discard(accepted) }
      } else {
        unadopted.append(accepted)
      }
    }
    for listener in listeners where listener.isVirtual {
      for connection in Array(listener.connections.values) where connection.permit.isRevoked {
        closes.submit(connection.reset)
      }
    }
    return pendingCloses()
  }

  /// Completes when the closes that are queued now have run.
  func pendingCloses() -> EventLoopFuture<Void> {
    let done = loop.makePromise(of: Void.self)
    closes.submit { done.succeed() }
    return done.futureResult
  }
}
