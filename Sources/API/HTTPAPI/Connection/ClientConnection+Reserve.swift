internal import NIOCore
internal import Synchronization

/// Connections above the connection limit, which serve only probes and a local `kvctl status`.
extension ClientConnection {
  static let probeRoutes: Set = [
    "GET /livez", "GET /livez/{check}", "GET /readyz", "GET /readyz/{check}", "GET /health",
    "GET /metrics", "GET /v1/cluster/health",
  ]
  static let statusRoutes: Set = [
    "POST /v1/login", "GET /v1/status", "GET /v1/cluster", "GET /v1/cluster/id",
    "GET /v1/cluster/limits", "GET /v1/addresses",
  ]

  var isReserved: Bool { permit.slot != .regular }
  private var age: UInt64 { server.tick - openedTick }

  /// Whether a reserved connection must close as soon as it has no request.
  var isReserveExpiring: Bool { isReserved && age >= server.limits.lingerTicks }

  /// Whether a newer connection may take the slot: the client has sent nothing, or has had time for
  /// a probe.
  var isEvictable: Bool {
    guard exchanges.isEmpty, channelBufferedBytes == 0, !isFlushScheduled, !isHandshakeQueued else {
      return false
    }
    if age >= Limits.evictionTicks { return true }
    return wireProtocol == .unknown && !isEncrypted
      && TCPSocket(context?.channel)?.hasUnreadInput != true
  }

  /// Returns whether the connection is a regular one, which it becomes once there is room.
  func leaveReserve() -> Bool {
    guard isReserved else { return true }
    guard server.group.acquire(.regular) else { return false }
    server.group.release(permit.slot)
    server.reserved.removeAll { $0 === self }
    permit.slot = .regular
    return true
  }

  func checkReserve(for route: Route) throws(HTTPRejection) {
    if leaveReserve() { return }
    let name = route.name
    isProbe =
      Self.probeRoutes.contains(name) || (permit.isLocal && Self.statusRoutes.contains(name))
    guard isProbe else { throw .connectionLimit }
  }

  func checkReserveTimeouts() {
    if isHandshakeQueued { stateStartTick = server.tick }
    let isIdle =
      exchanges.isEmpty && channelBufferedBytes == 0
      && server.tick - stateStartTick >= server.limits.lingerTicks
    guard isIdle || age >= server.limits.reserveTicks else { return }
    // The handlers of an HTTP/2 connection stay restricted to health checks.
    if wireProtocol == .http2 || !leaveReserve() { closeSocket() }
  }

  func releasePermit() {
    if isReserved {
      server.reserved.removeAll { $0 === self }
      if !isProbe { server.group.connectionsRefused.add(1, ordering: .relaxed) }
    }
    server.release(permit)
  }
}
