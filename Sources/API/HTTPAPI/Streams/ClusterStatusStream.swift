internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// Streams the cluster status as server-sent events whenever it changes, for dashboards.
///
/// Polls the node four times per second, which is cheaper than a browser polling over HTTP and
/// shows a failover as it happens.
final class ClusterStatusStream: StreamingResponseSource {
  private static let interval = TimeSpan.milliseconds(250)
  /// The status is resent at least this often, so that clients can tell an idle stream from a dead
  /// one.
  private static let heartbeatInterval = TimeSpan.seconds(2)

  private let request: Request
  private let server: HTTPServer
  private lazy var context = request.newContext(on: server, timeout: .seconds(1))
  /// The connection that is waiting for the next chunk, if any.
  private var connection: (any ResponseChunkReceiver)?
  private var lastSent: (document: [UInt8], at: Instant)?

  let endsOnHalfClose = true

  init(_ request: Request, from server: HTTPServer) {
    self.request = request
    self.server = server
  }

  func next(for connection: any ResponseChunkReceiver) {
    self.connection = connection
    if lastSent == nil { poll() } else { schedulePoll() }
  }

  func stop() {
    connection = nil
    context.end()
  }

  private func schedulePoll() { context.schedule(after: Self.interval, poll) }

  private func poll() { context.submit(.clusterStatus, receive) }

  private func receive(_ reply: ClientReply) {
    guard let connection else { return }
    if case .failed(let error) = reply.body, error.code == .unauthenticated {
      self.connection = nil
      return connection.receive(
        lastSent == nil ? .complete(.rejection(HTTPRejection(error))) : .end([]))
    }
    // While the status is unavailable, send nothing and keep polling.
    guard case .status(let status) = reply.body else { return schedulePoll() }
    var json = JSONWriter()
    json.write(status)
    if let lastSent, lastSent.document == json.bytes,
      context.now.since(lastSent.at) < Self.heartbeatInterval
    {
      return schedulePoll()
    }
    let isFirst = lastSent == nil
    lastSent = (json.bytes, context.now)
    self.connection = nil
    let event: Bytes = Array("data: ".utf8)[...] + json.bytes + "\n\n".utf8
    guard isFirst else { return connection.receive(.more(event)) }
    var head = ResponseHead(header: reply.header)
    head.content = .events
    connection.receive(.begin(head, length: nil, event))
  }
}
