package import ClientProtocol
package import ClientServices
internal import Glibc
internal import LoopEnvironment
package import NIOCore

/// A node's HTTP server: its listeners, connections and their shared state.
///
/// Confined to a single event loop.
package final class HTTPServer {
  package let limits: Limits
  let names: AllowedHosts
  let port: any HTTPNodeDelegate
  package let services: ClientRequestDispatcher
  let loop: any EventLoop

  var writer = ResponseWriter()
  let metrics = HTTPServerMetrics()
  /// Incremented every `Limits.tickMilliseconds`. All connection timeouts are measured in these
  /// ticks.
  private(set) var tick: UInt64 = 0
  private var sweepTimer: RepeatedTask?
  private var connectionsToFlush: [ClientConnection] = []
  private var rejections = OverloadResponseThrottle()
  private var isThrottling = false

  var listeners: [Listener] = []
  /// The listeners on the virtual IP. They serve connections only while this node holds it.
  var virtualListeners: [Listener] = []
  /// Installs the HTTP/2 handlers on a channel, given the client's certificate credential. Nil
  /// disables HTTP/2.
  package var serveHTTP2: ((any Channel, Credential?) throws -> any DrainableConnection)?
  /// Nil if TLS is disabled.
  package var security: (any ClientTLSProvider)?
  /// The settings that a joining node inherits, by their keys in node.yaml.
  package var sharedSettings: [(key: String, value: String)] = []
  /// etcd's JSON gateway, which serves the paths under `/v3`. Nil if it is disabled.
  package weak var etcdGateway: (any EtcdJSONGateway)?
  package weak var vipConnectionObserver: (any VIPConnectionObserver)?
  var isStopping = false
  var activeDrain: ConnectionDrain?

  /// - Parameter services: Must belong to the same node as `port` and run on `loop`.
  package init(
    on loop: any EventLoop, port: any HTTPNodeDelegate, services: ClientRequestDispatcher,
    limits: Limits = Limits(),
    names: AllowedHosts = AllowedHosts()
  ) {
    self.services = services
    self.names = names
    self.loop = loop
    self.port = port
    self.limits = limits
  }

  /// Creates a server without authentication or audit logging.
  package convenience init(
    on loop: any EventLoop, port: any HTTPNodeDelegate & ClientCallPort, limits: Limits = Limits(),
    names: AllowedHosts = AllowedHosts()
  ) {
    let services = ClientRequestDispatcher(
      port: port, environment: EventLoopTimeAndRandomSource(loop))
    self.init(on: loop, port: port, services: services, limits: limits, names: names)
  }

  /// Starts the periodic timeout sweep. `drain` stops it.
  package func start() {
    let loopBound = NIOLoopBound(self, eventLoop: loop)
    let period = TimeAmount.milliseconds(limits.tickMilliseconds)
    sweepTimer = loop.scheduleRepeatedTask(initialDelay: period, delay: period) { _ in
      loopBound.value.sweep()
    }
  }

  func stopSweepTimer() {
    sweepTimer?.cancel()
    sweepTimer = nil
  }

  /// Advances the tick and checks every connection's timeouts.
  func sweep() {
    tick += 1
    for listener in listeners {
      for connection in Array(listener.connections.values) { connection.checkTimeouts(at: tick) }
    }
  }

  /// Builds the pipeline for a connection that `listener` accepted, or rejects it at the connection
  /// limit.
  func adopt(_ channel: any Channel, by listener: Listener) throws {
    if !listener.isAdmitting {
      // This node is not serving the virtual IP, but connections can still arrive until the address
      // is removed from the interface. Reset them, so that their clients reconnect to the new
      // holder. The fence may drop the reset, so the observer must learn of them.
      if let local = channel.localAddress, let remote = channel.remoteAddress {
        vipConnectionObserver?.opened(local: local, remote: remote)
        vipConnectionObserver?.closed(local: local, remote: remote)
      }
      if let socket = channel as? any SocketOptionProvider {
        socket.setSoLinger(linger(l_onoff: 1, l_linger: 0)).whenComplete { _ in }
      }
      throw ChannelError.ioOnClosedChannel
    }
    listener.didAccept(channel)
    guard metrics.connections < limits.connections, !listener.isClosed else {
      metrics.connectionsRefused += 1
      guard metrics.lingeringConnections < limits.lingeringConnections else {
        throw ChannelError.ioOnClosedChannel
      }
      try channel.pipeline.syncOperations.addHandler(ConnectionLimitHandler(self))
      return
    }
    let connection = ClientConnection(self, listener)
    if let security {
      try channel.pipeline.syncOperations.addHandler(TLSDetector(security, connection))
    }
    try channel.pipeline.syncOperations.addHandler(connection)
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
    for connection in connections { connection.flush() }
  }

  /// Returns whether an overload rejection may be sent now. If not, queues `connection` and calls
  /// its `sendDelayedRejection` later.
  func mayReject(_ connection: ClientConnection) -> Bool {
    if !isThrottling {
      isThrottling = true
      scheduleThrottleInterval()
    }
    if rejections.tryAcquire(limits.rejectionRate) || connection.listener.phase == .draining {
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
    let due = rejections.advanceInterval(limits.rejectionRate)
    metrics.rejectionsWaiting = rejections.count
    for connection in due { connection.sendDelayedRejection() }
    if isThrottling { scheduleThrottleInterval() }
  }

  func flushDelayedRejections() {
    for connection in rejections.removeAll() { connection.sendDelayedRejection() }
  }
}
