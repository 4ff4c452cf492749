package import BinaryCodec
package import ClientConnections
package import ClientProtocol
package import ClientServices
internal import Determinism
internal import JSONText
package import LoopEnvironment
package import NIOCore
internal import RaftTypes

/// Serves a node's etcd API on one event loop: gRPC on all HTTP/2 connections, and the JSON gateway
/// under `/v3`.
package final class EtcdServer {
  let node: any EtcdNodeDelegate
  let services: ClientRequestDispatcher
  let settings: EtcdSettings
  let loop: any EventLoop
  /// Maximum bytes of range results in one transaction response. Mutable so that tests can lower
  /// it.
  var transactionResponseBytes = Limits.transactionResponseBytes
  var connections: [ObjectIdentifier: GRPCConnection] = [:]
  let group: EtcdServerGroup
  let callBudget: WeightedSemaphore
  /// Timer work, which may be due on thousands of connections at once.
  let housekeeping: PacedWorkQueue
  let chunkScheduler: GRPCStreamScheduler
  /// Per-method statistics, in the order of `RPCMethods.all`.
  var statistics = RPCMethods.all.map(RPCMethodStatistics.init)
  /// The total size of the gRPC messages received since startup.
  var receivedBytes: UInt64 = 0
  var sentBytes: UInt64 = 0
  /// The etcd version reported to clients.
  package static let emulatedVersion = Limits.version

  /// - Parameter services: Must belong to the same node as `port` and run on `loop`.
  package init(
    on loop: any EventLoop, port: any EtcdNodeDelegate, services: ClientRequestDispatcher,
    settings: EtcdSettings = EtcdSettings(), group: EtcdServerGroup = EtcdServerGroup(),
    batches: BatchScheduler? = nil
  ) {
    self.group = group
    callBudget = WeightedSemaphore(sharing: group.calls, on: loop)
    self.settings = settings
    chunkScheduler = GRPCStreamScheduler(loop)
    housekeeping = PacedWorkQueue(
      batchSize: Limits.housekeepingBatch, batches ?? BatchScheduler(on: loop))
    self.loop = loop
    self.services = services
    node = port
    group.pendingCalls.add(services.pendingCalls, for: nil)
    services.pendingCallsObserver = { group.pendingCalls.add($0, for: nil) }
  }

  package var metricsSnapshot: EtcdMetricsSnapshot {
    var snapshot = EtcdMetricsSnapshot()
    snapshot.statistics = statistics
    (snapshot.receivedBytes, snapshot.sentBytes) = (receivedBytes, sentBytes)
    return snapshot
  }

  /// The cluster ID in response headers. It includes the recovery epoch (the cluster's generation,
  /// which changes with each disaster recovery), so that clients do not mistake a restored
  /// cluster's history for the original's.
  private(set) lazy var cluster: UInt64 = {
    guard let cluster = node.cluster else { return 0 }
    return cluster.number &+ (cluster.epochWord &- 1) &* 0x9e37_79b9_7f4a_7c15
  }()

  /// How long this node has had no leader. Updated only while there are open connections.
  private var secondsWithoutLeader = 0
  private var isTicking = false
  private var timer: RepeatedTask?

  /// Runs once per second: fails calls that require a leader during an outage, and detects dead
  /// clients.
  private func tick() {
    // A loop too busy to finish a pass within a second skips the next, so that none accumulate.
    guard !isTicking else { return }
    isTicking = true
    secondsWithoutLeader = node.leader == nil ? secondsWithoutLeader + 1 : 0
    let hasLostLeader = secondsWithoutLeader == Limits.secondsWithoutLeader
    housekeeping.beginBatch()
    for id in Array(connections.keys) {
      housekeeping.submit { [self] in
        if hasLostLeader { connections[id]?.failCallsRequiringLeader() }
        connections[id]?.tick()
      }
    }
    housekeeping.submit { self.isTicking = false }
    guard connections.isEmpty else { return }
    timer?.cancel()
    timer = nil
  }

  func startTimer() {
    guard timer == nil else { return }
    let loopBound = NIOLoopBound(self, eventLoop: loop)
    timer = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
      loopBound.value.tick()
    }
  }

  /// Begins a call.
  /// - Parameters:
  ///   - path: `/package.Service/Method`.
  ///   - timeout: the client's deadline in milliseconds, if it has one.
  func open(
    _ path: String, timeout: UInt32?, _ credential: Credential? = nil,
    from client: ConnectedClient? = nil, to output: any RPCResponseSink
  ) throws(GRPCStatus) -> ActiveRPC {
    guard let index = RPCMethods.indexByPath[path] else {
      throw GRPCStatus(.unimplemented, "unknown service or method \(path)")
    }
    return open(
      methodAt: index, timeout: timeout, credential, from: client ?? unknownClient, to: output)
  }

  /// A placeholder client for calls that have no connection.
  var unknownClient: ConnectedClient { ConnectedClient(address: nil, group.accounts) }

  /// Begins a call of `RPCMethods.all[index]`.
  func open(
    methodAt index: Int, timeout: UInt32?, _ credential: Credential?, from client: ConnectedClient,
    to output: any RPCResponseSink
  ) -> ActiveRPC {
    let timeout = timeout.map { TimeSpan.milliseconds(UInt64($0)) }
    return ActiveRPC(
      methodAt: index, on: self, timeout: timeout, credential, from: client, to: output)
  }

  /// Starts a JSON gateway call.
  /// - Parameter path: The request path after `/v3`.
  package func startGatewayCall(
    _ path: String, _ body: Bytes, _ credential: Credential? = nil,
    from client: ConnectedClient? = nil
  )
    -> JSONGatewayCall?
  {
    guard let method = RPCMethods.byGatewayPath[path] else { return nil }
    let call = JSONGatewayCall(method, on: self)
    call.begin(body) { output throws(GRPCStatus) in
      try self.open(method.path, timeout: nil, credential, from: client, to: output)
    }
    return call
  }

  /// Returns the HTTP status and body with which the gateway denies a call.
  package func denial(_ error: ClientError, hasCredential: Bool) -> (Int, Bytes) {
    let status = GRPCStatus(denial: error, hasCredential: hasCredential)
    return (status.httpStatus, status.document)
  }

  /// The response body for `/version`.
  package var version: Bytes {
    var json = JSONWriter()
    json.beginObject()
    json.member("etcdserver", Limits.version)
    json.member("etcdcluster", Limits.clusterVersion)
    json.member("storage", Limits.clusterVersion)
    json.endObject()
    return json.bytes[...]
  }

  /// Returns the HTTP status and response body for `/health`.
  package func health(withLeader: Bool) -> (Int, Bytes) {
    var reason = ""
    if withLeader, node.leader == nil {
      reason = "RAFT NO LEADER"
    } else if withLeader, services.isReplayingLog {
      reason = "CATCHING UP AFTER A RESTART"
    }
    var json = JSONWriter()
    json.beginObject()
    // etcd clients expect a string here, not a Boolean.
    json.member("health", reason.isEmpty ? "true" : "false")
    json.member("reason", reason)
    json.endObject()
    return (reason.isEmpty ? 200 : 503, json.bytes[...])
  }
}
