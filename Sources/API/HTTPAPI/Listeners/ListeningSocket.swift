internal import Glibc
import LoopEnvironment
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// A listening socket. It is bound, polled and closed on the accept loop, in the order of the
/// calls. `admit`, `revoke` and `resume` take effect before they return.
final class ListeningSocket: Sendable {
  enum Kind {
    /// One of the node's own addresses.
    case own
    /// The virtual IP, bound only while this node holds it.
    case exclusive
    /// The virtual IP, bound in advance.
    case standby
  }

  private struct State {
    var address: SocketAddress
    /// Cleared before the channel closes, so it is valid while the lock is held.
    var socket: TCPSocket?
    var dropsSYNs = false
    /// Never cleared: connections in the backlog inherit `dropsPackets` and keep it after `resume`.
    var hasDroppedSYNs = false
    var awaitsRetransmission = false
    /// The ID of the `stopAccepting` call in progress, or nil once it is finished or cancelled.
    var activeStop: Int?
    var stopCount = 0
  }

  private struct Stop {
    let id: Int
    let closes: Bool
    let done: EventLoopPromise<Void>
    var clock: DrainClock
    var hasFinishedHandshakes = false
    var failedQueries = 0
  }

  let kind: Kind
  private let bindsFreely: Bool
  /// Connections that were accepted, but that no server has adopted yet.
  let unadoptedCount = Atomic(0)
  private let openCount = Atomic(0)
  /// An even number while connections are admitted, and an odd number after `revoke`.
  private let currentGeneration: Atomic<Int>
  private let state: Mutex<State>
  private let loop: any EventLoop
  private let channel: NIOLoopBoundBox<EventLoopFuture<any Channel>?>
  private let events: VIPConnectionEventQueue

  init(
    _ kind: Kind, at address: SocketAddress, freely: Bool, on loop: any EventLoop,
    events: VIPConnectionEventQueue
  ) {
    bindsFreely = freely || kind == .standby
    (self.kind, self.loop, self.events) = (kind, loop, events)
    currentGeneration = Atomic(kind == .standby ? 1 : 0)
    state = Mutex(State(address: address))
    channel = .makeEmptyBox(eventLoop: loop)
  }

  var address: SocketAddress { state.withLock { $0.address } }

  /// Does nothing if the socket is closed.
  func withSocket(_ body: (TCPSocket) -> Void) {
    state.withLock { if let socket = $0.socket { body(socket) } }
  }

  // MARK: Binding

  /// Binds the socket unless it is bound already.
  func bind(_ configuration: ConnectionDistributor.Configuration) -> EventLoopFuture<Void> {
    loop.flatSubmit { [self] in
      let bound = channel.value ?? makeChannel(configuration)
      channel.value = bound
      return bound.map { _ in }
    }
  }

  /// Binds with SO_REUSEADDR, so that a restarted node need not wait for old connections to leave
  /// TIME_WAIT. SO_REUSEPORT must not be set: only one process may bind the virtual IP.
  private func makeChannel(
    _ configuration: ConnectionDistributor.Configuration
  ) -> EventLoopFuture<any Channel> {
    let bootstrap = ServerBootstrap(group: loop)
      .serverChannelOption(.backlog, value: Limits.backlog)
      .serverChannelOption(.maxMessagesPerRead, value: Limits.acceptBatch)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      // Accepted sockets inherit these options.
      .serverChannelOption(.socketOption(.so_keepalive), value: 1)
      .serverChannelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: Limits.keepAlive.idle)
      .serverChannelOption(
        .tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: Limits.keepAlive.interval
      )
      .serverChannelOption(.tcpOption(.init(rawValue: TCP_KEEPCNT)), value: Limits.keepAlive.probes)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandlers(
            AcceptBackoffHandler(backoffProvider: { _ in Limits.acceptBackoff }),
            ConnectionDistributor(self, configuration))
        }
      }
    let bound = bindsFreely ? bootstrap.bindFreely(to: address) : bootstrap.bind(to: address)
    return bound.map { channel in
      let (socket, bound) = (TCPSocket(channel), channel.localAddress)
      self.state.withLock { ($0.socket, $0.address) = (socket, bound ?? $0.address) }
      return channel
    }
  }

  /// Completes when the address is free, even if it is still being bound now. Never fails.
  func close() -> EventLoopFuture<Void> { loop.flatSubmit { self.closeChannel() } }

  private func closeChannel() -> EventLoopFuture<Void> {
    guard let bound = channel.value.take() else { return loop.makeSucceededVoidFuture() }
    return bound.flatMap { channel in
      self.forgetDescriptor()
      return channel.close()
    }.recover { _ in }
  }

  func forgetDescriptor() { state.withLock { $0.socket = nil } }

  // MARK: Admission

  /// Advanced by `admit` and `revoke`. A connection from an earlier generation must be reset.
  var generation: Int { currentGeneration.load(ordering: .sequentiallyConsistent) }

  var admittingGeneration: Int? {
    let generation = generation
    return generation.isMultiple(of: 2) ? generation : nil
  }

  var isAdmitting: Bool { admittingGeneration != nil }

  /// A connection is counted before its generation is read. So if this is false after `revoke`, no
  /// server has a connection to reset.
  var hasConnections: Bool { openCount.load(ordering: .sequentiallyConsistent) > 0 }

  /// Must be called on the same thread as `revoke`.
  func admit() {
    if !isAdmitting { currentGeneration.add(1, ordering: .sequentiallyConsistent) }
  }

  func revoke() {
    if isAdmitting { currentGeneration.add(1, ordering: .sequentiallyConsistent) }
  }

  /// Returns the value to pass to `connectionClosed`.
  func connectionOpened(
    _ channel: any Channel, _ socket: TCPSocket
  ) -> VIPConnectionEventQueue.Endpoints? {
    openCount.add(1, ordering: .sequentiallyConsistent)
    if state.withLock({ $0.hasDroppedSYNs }), socket.dropsPackets {
      socket.dropsPackets = false
      state.withLock { $0.awaitsRetransmission = $0.dropsSYNs }
    }
    return kind == .own ? nil : events.opened(channel)
  }

  func connectionClosed(_ endpoints: VIPConnectionEventQueue.Endpoints?) {
    if let endpoints { events.closed(endpoints) }
    openCount.subtract(1, ordering: .sequentiallyConsistent)
  }

  // MARK: Draining

  /// Whether a connection may have lost its first segment to `TCPSocket.dropsPackets`.
  var awaitsRetransmission: Bool { state.withLock { $0.awaitsRetransmission } }

  /// Whether connections may still reach a server after `stopAccepting`. The count is read last,
  /// because it can grow until the stop has finished.
  var expectsConnections: Bool {
    state.withLock { $0.activeStop != nil }
      || unadoptedCount.load(ordering: .sequentiallyConsistent) > 0
  }

  /// Drops new SYNs, and completes when all connections that came earlier have been accepted.
  /// - Parameter closes: Whether to close the socket then. Any sooner would reset them.
  func stopAccepting(closes: Bool, _ clock: DrainClock) -> EventLoopFuture<Void> {
    let id = state.withLock { state in
      state.stopCount += 1
      state.activeStop = state.stopCount
      return state.stopCount
    }
    let stop = Stop(id: id, closes: closes, done: loop.makePromise(), clock: clock)
    loop.execute { self.poll(stop) }
    return stop.done.futureResult
  }

  func cancelStop() { state.withLock { $0.activeStop = nil } }

  /// Undoes `stopAccepting`. A socket that it has closed must then be bound again.
  func resume() {
    state.withLock { state in
      if state.dropsSYNs { state.socket?.dropsPackets = false }
      (state.activeStop, state.dropsSYNs, state.awaitsRetransmission) = (nil, false, false)
    }
  }

  private func poll(_ stop: Stop) {
    var stop = stop
    guard state.withLock({ $0.activeStop == stop.id }) else { return stop.done.succeed() }
    stop.clock.advance(to: loop.now)
    guard advance(&stop) else {
      loop.scheduleTask(in: Limits.drainInterval) { [stop] in self.poll(stop) }
        .futureResult.cascadeFailure(to: stop.done)
      return
    }
    let isActive = state.withLock { state in
      guard state.activeStop == stop.id else { return false }
      state.activeStop = nil
      return true
    }
    if isActive, stop.closes { closeChannel().cascade(to: stop.done) } else { stop.done.succeed() }
  }

  /// Returns whether the stop is finished. The slow queries run outside the lock.
  private func advance(_ stop: inout Stop) -> Bool {
    guard let socket = state.withLock({ $0.socket }) else { return true }
    let isOverdue = stop.clock.isOverdue
    if !state.withLock({ $0.dropsSYNs }) {
      // If the socket stays open, let handshakes finish before dropping packets. At the virtual IP,
      // waiting for one client to retransmit would pause all the others.
      guard stop.closes || isOverdue || !hasHalfOpenConnections(&stop) else { return false }
      state.withLock { state in
        guard state.activeStop == stop.id else { return }
        socket.dropsPackets = true
        (state.dropsSYNs, state.hasDroppedSYNs) = (true, true)
      }
    }
    if !stop.hasFinishedHandshakes { stop.hasFinishedHandshakes = !hasHalfOpenConnections(&stop) }
    return stop.clock.isExpired || ((isOverdue || stop.hasFinishedHandshakes) && !socket.hasBacklog)
  }

  private func hasHalfOpenConnections(_ stop: inout Stop) -> Bool {
    if let exist = HalfOpenConnections.exist(at: address) { return exist }
    stop.failedQueries += 1
    return stop.failedQueries <= Limits.blindHandshakePasses
  }
}
