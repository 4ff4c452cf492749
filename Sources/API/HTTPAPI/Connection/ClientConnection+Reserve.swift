internal import ClientConnections
internal import ClientServices
internal import NIOCore
internal import Synchronization

/// Connections above the connection limit, which serve logins, probes and a local `kvctl status`.
/// One whose user has few connections becomes a regular one.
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
  private var hasNoRequest: Bool { exchanges.isEmpty && http2Requests == 0 && !client.isLoggingIn }
  /// The connection's age in ticks, excluding time in the TLS handshake queue, which can be seconds
  /// during a connection flood.
  private var age: UInt64 { server.tick - openedTick - queuedTicks - currentQueuedTicks }

  /// Whether a reserved connection must close as soon as it has no request.
  var mustCloseReservedConnection: Bool { isReserved && age >= server.limits.lingerTicks }

  /// Whether a newer connection may take the slot: the client has sent nothing, or has had time for
  /// a probe.
  var isEvictable: Bool {
    guard hasNoRequest, channelBufferedBytes == 0, !isFlushScheduled, !isHandshakeQueued else {
      return false
    }
    if age >= Limits.evictionTicks { return true }
    return wireProtocol == .unknown && !isEncrypted
      && TCPSocket(context?.channel)?.hasUnreadInput != true
  }

  /// Whether the connection is idle and has not logged in, although it has had time to.
  var isIdleAndAnonymous: Bool {
    !client.hasAuthenticated && !isReserved && !isPaused && age >= server.limits.lingerTicks
      && hasNoRequest
  }

  /// Returns whether the connection is a regular one, which it becomes once there is room.
  func leaveReserve(as account: ClientAccount? = nil) -> Bool {
    guard isReserved else { return true }
    guard server.group.acquire(.regular, for: account) else { return false }
    server.group.release(permit.slot)
    server.reserved.removeAll { $0 === self }
    (permit.slot, client.leaveReserve) = (.regular, nil)
    return true
  }

  func mayServeInReserve(_ request: Request) -> Bool {
    let name = request.route.name
    isProbe =
      Self.probeRoutes.contains(name) || (permit.isLocal && Self.statusRoutes.contains(name))
    // Do not admit by address: logged-in connections count against their user, so an address always
    // seems to have few.
    let isUnknown = server.services.requiresAuthentication && request.caller == nil
    let isLogin = isUnknown && request.route.method == .post && request.actualRole == .anonymous
    return leaveReserve(as: isUnknown || isProbe ? nil : request.account) || isProbe || isLogin
  }

  func checkReserveTimeouts() {
    let isIdle =
      hasNoRequest && channelBufferedBytes == 0 && !isHandshakeQueued
      && server.tick - stateStartTick >= server.limits.lingerTicks
    guard isIdle || server.tick - openedTick >= server.limits.reserveTicks else { return }
    if !leaveReserve() { closeSocket() }
  }

  func releasePermit() {
    if isReserved {
      server.reserved.removeAll { $0 === self }
      if !isProbe { server.group.connectionsRefused.add(1, ordering: .relaxed) }
    }
    server.release(permit)
  }
}
