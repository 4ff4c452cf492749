package import ClientConnections
package import ClientProtocol
package import ClientServices
package import LoopEnvironment
package import NIOCore
internal import Synchronization

/// Serves the client connections of one I/O thread. Confined to that thread's event loop.
package final class HTTPServer {
  package let limits: Limits
  let group: HTTPServerGroup
  let names: AllowedHosts
  let port: any HTTPNodeDelegate
  package let services: ClientRequestDispatcher
  let loop: any EventLoop

  var writer = ResponseWriter()
  let metrics: HTTPServerMetrics
  /// Incremented every `Limits.tickMilliseconds`. All connection timeouts are measured in these
  /// ticks.
  private(set) var tick: UInt64 = 0
  private var sweepTimer: RepeatedTask?
  private var connectionsToFlush: [ClientConnection] = []
  private var rejections = OverloadResponseThrottle()
  private var isThrottling = false

  var listeners: [Listener] = []
  var unadopted = AdoptionQueue()
  /// The connections above the connection limit, oldest first.
  var reserved: [ClientConnection] = []
  var timeouts = TimeoutSchedule()
  package let batches: BatchScheduler
  let adoptions: PacedWorkQueue
  let closes: PacedWorkQueue
  let largeMessages: LargeMessageQueue
  private let timeoutChecks: PacedWorkQueue

  /// Installs the HTTP/2 handlers on a channel. They pass requests other than gRPC calls back to
  /// the last argument. Nil disables HTTP/2.
  package var serveHTTP2:
    ((any Channel, ConnectedClient, any HTTP2RequestServer) throws -> any DrainableConnection)?
  /// While this is false, new connections are reset before anything is read from them.
  package var acceptsConnections = true
  /// Returns why every request on a new connection must be rejected, or nil to serve it.
  package var connectionRejection: ((any Channel) -> String?)?
  /// Nil if TLS is disabled.
  package var security: (any ClientTLSProvider)?
  /// The settings that a joining node inherits, by their keys in node.yaml.
  package var sharedSettings: [(key: String, value: String)] = []
  /// etcd's JSON gateway, which serves the paths under `/v3`. Nil if it is disabled.
  package weak var etcdGateway: (any EtcdJSONGateway)?
  var isStopping = false
  var activeDrain: ConnectionDrain?

  /// - Parameter services: Must belong to the same node as `port` and run on `loop`.
  package init(
    on loop: any EventLoop, port: any HTTPNodeDelegate, services: ClientRequestDispatcher,
    group: HTTPServerGroup = HTTPServerGroup(), names: AllowedHosts = AllowedHosts()
  ) {
    self.services = services
    self.names = names
    self.loop = loop
    self.port = port
    self.group = group
    limits = group.limits
    metrics = HTTPServerMetrics(group)
    batches = BatchScheduler(on: loop)
    adoptions = PacedWorkQueue(batchSize: Limits.adoptionBatch, batches)
    closes = PacedWorkQueue(batchSize: Limits.closeBatch, batches)
    largeMessages = LargeMessageQueue(on: loop, batches, group)
    timeoutChecks = PacedWorkQueue(batchSize: Limits.closeBatch, batches)
  }

  /// Creates a server without authentication or audit logging.
  package convenience init(
    on loop: any EventLoop, port: any HTTPNodeDelegate & ClientCallPort,
    group: HTTPServerGroup = HTTPServerGroup(), names: AllowedHosts = AllowedHosts()
  ) {
    let services = ClientRequestDispatcher(
      port: port, environment: EventLoopTimeAndRandomSource(loop))
    self.init(on: loop, port: port, services: services, group: group, names: names)
  }

  package var metricsSnapshot: HTTPMetricsSnapshot { HTTPMetricsSnapshot(metrics) }

  /// Starts the periodic timeout sweep.
  func start() {
    let loopBound = NIOLoopBound(self, eventLoop: loop)
    let period = TimeAmount.milliseconds(limits.tickMilliseconds)
    sweepTimer = loop.scheduleRepeatedTask(initialDelay: period, delay: period) { _ in
      loopBound.value.sweep()
    }
  }

  /// Stops the sweep, and resets the connections that arrived too late for the last drain.
  func stop() -> EventLoopFuture<Void> {
    sweepTimer.take()?.cancel()
    while let accepted = unadopted.popFirst() { discard(accepted) }
    for listener in listeners {
      for connection in Array(listener.connections.values) { connection.reset() }
    }
    return pendingCloses()
  }

  /// Advances the tick and checks the connections whose timeouts may have expired.
  func sweep() {
    tick += 1
    largeMessages.tick()
    timeoutChecks.beginBatch()
    for connection in timeouts.takeDue(at: tick) { timeoutChecks.submit(connection.checkTimeouts) }
    if services.requiresAuthentication, !group.connections.admits(1, for: nil) {
      closeAnonymousConnections()
    }
  }

  /// Closes idle, unauthenticated connections to make room at the connection limit. Below the limit
  /// they are kept, because a client may connect long before it logs in.
  private func closeAnonymousConnections() {
    let idle = listeners.lazy.flatMap(\.connections.values).filter(\.isIdleAndAnonymous)
    for connection in Array(idle.prefix(Limits.closeBatch)) { connection.closeSocket() }
  }

  /// Flushes `connection` at the end of this event-loop iteration, so that all of its responses go
  /// out in one write.
  func flushLater(_ connection: ClientConnection) {
    connectionsToFlush.append(connection)
    guard connectionsToFlush.count == 1 else { return }
    let loopBound = NIOLoopBound(self, eventLoop: loop)
    loop.execute { loopBound.value.flush() }
  }

  private func flush() {
    let connections = connectionsToFlush
    connectionsToFlush.removeAll(keepingCapacity: true)
    for connection in connections {
      connection.startHeldRequest()
      connection.flush()
    }
  }

  /// Returns whether an overload rejection may be sent now. If not, queues `connection` and calls
  /// its `sendDelayedRejection` later.
  func mayReject(_ connection: ClientConnection) -> Bool {
    if !isThrottling {
      isThrottling = true
      group.throttlingServers.add(1, ordering: .relaxed)
      scheduleThrottleInterval()
    }
    if rejections.tryAcquire(group.rejectionShare) || connection.listener.phase == .draining {
      return true
    }
    rejections.append(connection)
    metrics.rejectionsWaiting = rejections.count
    return false
  }

  private func scheduleThrottleInterval() {
    let loopBound = NIOLoopBound(self, eventLoop: loop)
    loop.scheduleTask(in: OverloadResponseThrottle.interval) {
      loopBound.value.throttleIntervalElapsed()
    }
  }

  private func throttleIntervalElapsed() {
    isThrottling = !rejections.isIdle
    if !isThrottling { group.throttlingServers.subtract(1, ordering: .relaxed) }
    let due = rejections.advanceInterval(group.rejectionShare)
    metrics.rejectionsWaiting = rejections.count
    for connection in due { connection.sendDelayedRejection() }
    if isThrottling { scheduleThrottleInterval() }
  }

  func flushDelayedRejections() {
    for connection in rejections.removeAll() { connection.sendDelayedRejection() }
  }
}
