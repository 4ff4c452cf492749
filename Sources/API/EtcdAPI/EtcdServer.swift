package import BinaryCodec
internal import ClientProtocol
package import ClientServices
internal import Determinism
internal import JSONText
package import NIOCore
internal import NIOHTTP2
internal import RaftTypes

/// etcd's API of a node, on one event loop: whoever speaks HTTP/2 is handed to it, and so are the
/// JSON documents for `/v3`.
package final class EtcdServer {
  let node: any EtcdPort
  let services: Services
  let settings: EtcdSettings
  private let loop: any EventLoop
  /// See `Limits.transactionResponseBytes`; tests choose less.
  var transactionResponseBytes = Limits.transactionResponseBytes
  var connections: [ObjectIdentifier: GRPCConnection] = [:]
  /// See `Limits.unfinishedBytes`.
  var unfinishedBytes = 0
  /// See `Limits.nodeUnsentBytes`.
  var unsentBytes = 0
  let calls = Admission(capacity: Limits.runningBytes)
  let responses = Admission(capacity: Limits.nodeResponseBytes)
  let documents = Admission(capacity: Limits.nodeDocumentBytes)
  /// See `Limits.nodeEventBytes`; tests choose less.
  var events = Admission(capacity: Limits.nodeEventBytes)
  let chunks: ChunkScheduler
  /// In the order of `Methods.all`.
  package let statistics = Methods.all.map(MethodStatistics.init)
  /// Of gRPC messages, since the start.
  package internal(set) var receivedBytes: UInt64 = 0
  package internal(set) var sentBytes: UInt64 = 0
  /// The version of etcd whose API this is.
  package static let emulatedVersion = Limits.version

  /// - Parameter services: of the same node as `port`, on `loop`.
  package init(
    on loop: any EventLoop, port: any EtcdPort, services: Services,
    settings: EtcdSettings = EtcdSettings()
  ) {
    self.settings = settings
    chunks = ChunkScheduler(loop)
    self.loop = loop
    self.services = services
    node = port
  }

  /// A restored cluster has another history, which clients must not compare with the old one.
  private(set) lazy var cluster: UInt64 = {
    guard let cluster = node.cluster else { return 0 }
    return cluster.number &+ (cluster.epochWord &- 1) &* 0x9e37_79b9_7f4a_7c15
  }()

  /// Seconds of silence since a leader was known, while anybody listens.
  private var leaderless = 0
  private var clock: RepeatedTask?

  /// Once a second: ends what relies on a leader, and finds clients that are gone.
  private func tick() {
    leaderless = node.leader == nil ? leaderless + 1 : 0
    for connection in Array(connections.values) {
      if leaderless == Limits.secondsWithoutLeader { connection.endLeaderless() }
      connection.tick()
    }
    guard connections.isEmpty else { return }
    clock?.cancel()
    clock = nil
  }

  private func startClock() {
    guard clock == nil else { return }
    let this = NIOLoopBound(self, eventLoop: loop)
    clock = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
      this.value.tick()
    }
  }

  /// Serves a connection whose first bytes are those of HTTP/2; they are read next.
  /// - Parameter credential: the name in the client's certificate, if any.
  package func serve(_ channel: any Channel, _ credential: Credential? = nil) throws {
    startClock()
    var connection = NIOHTTP2Handler.ConnectionConfiguration()
    connection.initialSettings = [
      HTTP2Setting(parameter: .maxConcurrentStreams, value: Limits.streams),
      HTTP2Setting(parameter: .initialWindowSize, value: Limits.streamWindow),
    ]
    // A fixed rate cannot tell a busy client from a flood: `GRPCConnection` counts pings itself.
    connection.controlFrameRateLimit.maximumCount = Limits.streams
    connection.controlFrameRateLimit.windowLength = .microseconds(100)
    connection.maximumBufferedControlFrames = Limits.controlFrames
    // They guard who passes requests on as HTTP/1.1. Here a few fields are compared, and messages
    // carry their own lengths.
    connection.headerBlockValidation = .disabled
    connection.contentLengthValidation = .disabled
    var stream = NIOHTTP2Handler.StreamConfiguration()
    stream.streamResetFrameRateLimit.maximumCount = Limits.resets
    try channel.pipeline.syncOperations.addHandlers([
      NIOHTTP2Handler(
        mode: .server, connectionConfiguration: connection, streamConfiguration: stream),
      GRPCConnection(self, credential),
    ])
  }

  /// Begins a call.
  /// - Parameters:
  ///   - path: `/package.Service/Method`.
  ///   - timeout: the client's deadline in milliseconds, if it has one.
  func open(
    _ path: String, timeout: UInt32?, _ credential: Credential? = nil, to output: any CallOutput
  ) throws(Status) -> OpenCall {
    guard let index = Methods.indexByPath[path] else {
      throw Status(.unimplemented, "unknown service or method \(path)")
    }
    let timeout = timeout.map { TimeSpan.milliseconds(UInt64($0)) }
    return OpenCall(
      Methods.all[index], statistics[index], on: self, timeout: timeout, credential, to: output)
  }

  /// Begins a call that came as JSON.
  /// - Parameter place: its path below `/v3`.
  package func begin(_ place: String, _ body: Bytes, _ credential: Credential? = nil)
    -> DocumentCall?
  {
    guard let method = Methods.byPlace[place] else { return nil }
    let call = DocumentCall(method, on: self)
    call.begin(body) { output throws(Status) in
      guard self.services.pendingCalls < Limits.inFlight else { throw .tooManyRequests }
      return try self.open(method.path, timeout: nil, credential, to: output)
    }
    return call
  }

  /// The answer to `/version`.
  package var version: Bytes {
    var json = JSONWriter()
    json.beginObject()
    json.member("etcdserver", Limits.version)
    json.member("etcdcluster", Limits.clusterVersion)
    json.member("storage", Limits.clusterVersion)
    json.endObject()
    return json.bytes[...]
  }

  /// The answer to `/health`, and its HTTP status.
  package func health(withLeader: Bool) -> (Int, Bytes) {
    var reason = ""
    if withLeader, node.leader == nil {
      reason = "RAFT NO LEADER"
    } else if withLeader, services.isRewound {
      reason = "CATCHING UP AFTER A RESTART"
    }
    var json = JSONWriter()
    json.beginObject()
    // A text, as clients expect.
    json.member("health", reason.isEmpty ? "true" : "false")
    json.member("reason", reason)
    json.endObject()
    return (reason.isEmpty ? 200 : 503, json.bytes[...])
  }

  /// Sends clients elsewhere: what they have asked is answered, and what goes on for ever ends.
  package func drain() {
    for connection in Array(connections.values) { connection.drain() }
  }
}
