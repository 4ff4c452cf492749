package import BinaryCodec
package import ClientProtocol
internal import JSONText
package import NIOCore
internal import NIOHTTP2

/// etcd's API of a node, on one event loop: whoever speaks HTTP/2 is handed to it, and so are the
/// JSON documents for `/v3`.
package final class EtcdServer {
  let desk: Desk
  var connections: [ObjectIdentifier: GRPCConnection] = [:]
  /// See `Limits.unfinishedBytes`.
  var unfinishedBytes = 0

  /// - Parameter port: answers the requests, on `loop`.
  package init(on loop: any EventLoop, port: any EtcdPort, door: Door = Door()) {
    desk = Desk(port, on: loop, door)
  }

  /// Seconds of silence since a leader was known, while anybody listens.
  private var leaderless = 0
  private var clock: RepeatedTask?

  /// Once a second: ends what relies on a leader, and finds clients that are gone.
  private func tick() {
    leaderless = desk.port.leader == nil ? leaderless + 1 : 0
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
    let this = NIOLoopBound(self, eventLoop: desk.loop)
    clock = desk.loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
      this.value.tick()
    }
  }

  /// Serves a connection whose first bytes are those of HTTP/2; they are read next.
  /// - Parameter proof: what the connection itself says of the client; nil: nothing.
  package func serve(_ channel: any Channel, _ proof: Proof? = nil) throws {
    startClock()
    var connection = NIOHTTP2Handler.ConnectionConfiguration()
    connection.initialSettings = [
      HTTP2Setting(parameter: .maxConcurrentStreams, value: Limits.streams),
      HTTP2Setting(parameter: .initialWindowSize, value: Limits.streamWindow),
    ]
    connection.controlFrameRateLimit.maximumCount = Limits.controlFrames
    // They guard who passes requests on as HTTP/1.1. Here a few fields are compared, and messages
    // carry their own lengths.
    connection.headerBlockValidation = .disabled
    connection.contentLengthValidation = .disabled
    var stream = NIOHTTP2Handler.StreamConfiguration()
    stream.streamResetFrameRateLimit.maximumCount = Limits.resets
    try channel.pipeline.syncOperations.addHandlers([
      NIOHTTP2Handler(
        mode: .server, connectionConfiguration: connection, streamConfiguration: stream),
      GRPCConnection(self, proof),
    ])
  }

  /// Begins a call.
  /// - Parameters:
  ///   - path: `/package.Service/Method`.
  ///   - patience: in milliseconds, if the client names it.
  ///   - proof: what the client shows to say who he is.
  func open(
    _ path: String, patience: UInt32?, _ proof: Proof? = nil, to output: any CallOutput
  ) throws(Status) -> any OpenCall {
    guard let method = Methods.byPath[path] else {
      throw Status(.unimplemented, "unknown service or method \(path)")
    }
    return try begin(method, patience: patience, proof, output)
  }

  /// Begins a call once it is known who calls, where users must sign in.
  private func begin(
    _ method: Method, patience: UInt32?, _ proof: Proof?, _ output: any CallOutput
  ) throws(Status) -> any OpenCall {
    let patience = min(patience ?? Limits.patience, Limits.patienceMost)
    let door = desk.door
    guard door.isClosed, method.access != .everybody else {
      return method.begin(Questions(desk: desk, patience: patience, caller: nil), output)
    }
    guard let proof, let keeper = door.keeper else {
      door.refused(nil, method.path, ClientError(.notSignedIn))
      throw .noUserName
    }
    let call = GuardedCall(output)
    keeper.identify(proof) { result in
      call.go { output throws(Status) in
        let caller: Caller
        switch result {
        case .success(let found): caller = found
        case .failure(let error):
          door.refused(nil, method.path, error)
          throw Status(error)
        }
        guard method.access == .user || keeper.isRoot(caller) else {
          door.refused(caller.name, method.path, ClientError(.forbidden(.everything)))
          throw .forbidden
        }
        return method.begin(
          Questions(desk: self.desk, patience: patience, caller: caller), output)
      }
    }
    return call
  }

  /// Begins a call that came as JSON.
  /// - Parameters:
  ///   - place: what its path has behind `/v3`.
  ///   - body: the message.
  ///   - proof: what the client shows to say who he is.
  package func begin(_ place: String, _ body: Bytes, _ proof: Proof? = nil) -> DocumentCall? {
    guard let method = Methods.byPlace[place] else { return nil }
    let call = DocumentCall(method)
    call.begin(body) { output throws(Status) in
      try self.begin(method, patience: nil, proof, output)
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
    let reason = withLeader && desk.port.leader == nil ? "RAFT NO LEADER" : ""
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
