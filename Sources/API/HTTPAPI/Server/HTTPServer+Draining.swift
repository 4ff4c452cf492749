package import NIOCore

/// Winds connections down before a planned handover or a stop: `endKeepAlive`, then `drain`.
///
/// Neither phase fails. A phase completes early if the next one begins, or if the virtual IP is
/// resumed, reset or closed.
extension HTTPServer {
  /// The connections that a drain covers.
  package enum DrainScope: Sendable {
    case virtualAddress
    /// The node is stopping, so the listeners close for good.
    case all
  }

  /// Adds `Connection: close` to every HTTP/1 response, and completes once no client is about to
  /// reuse a connection. HTTP/1 has no other way to close one without crossing a request. The
  /// virtual IP still accepts connections, so its clients see no pause.
  package func endKeepAlive(_ scope: DrainScope) -> EventLoopFuture<Void> {
    begin(.endingKeepAlive, scope, within: limits.drainTimeout)
  }

  /// Stops accepting, finishes the requests that have started, and ends streams and waits so that
  /// their clients resume them. Completes when every connection is closed.
  package func drain(_ scope: DrainScope) -> EventLoopFuture<Void> {
    begin(.draining, scope, within: limits.drainTimeout)
  }

  /// Drains all connections and stops the server.
  package func drain(within timeout: TimeAmount) -> EventLoopFuture<Void> {
    stopSweepTimer()
    return begin(.draining, .all, within: timeout)
  }

  /// Serves the virtual IP as usual after an abandoned handover. Fails only in loopback mode, if
  /// the address cannot be bound again.
  package func resumeVirtualAddress() -> EventLoopFuture<Void> {
    guard !isStopping else { return loop.makeSucceededVoidFuture() }
    let bound = virtualListeners.filter(\.isAdmitting).compactMap { listener in
      let wasClosed = listener.isClosed
      listener.resume()
      return wasClosed ? listener.address.map { bind(listener, to: $0).map { _ in } } : nil
    }
    cancelVirtualAddressDrain()
    return EventLoopFuture.andAllSucceed(bound, on: loop)
  }

  func cancelVirtualAddressDrain() {
    if !isStopping { activeDrain.take()?.finish() }
  }

  private func begin(
    _ phase: Listener.Phase, _ scope: DrainScope, within timeout: TimeAmount
  ) -> EventLoopFuture<Void> {
    if isStopping, scope == .virtualAddress { return loop.makeSucceededVoidFuture() }
    isStopping = scope == .all
    let covered = isStopping ? listeners : virtualListeners
    for listener in covered { listener.phase = max(listener.phase, phase) }
    let drain = ConnectionDrain(covered, phase, of: self, within: timeout)
    let previous = activeDrain
    activeDrain = drain
    previous?.finish()
    flushDelayedRejections()
    return drain.start()
  }
}
