internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// The cluster's status, and again whenever it is another: for pages that show it.
///
/// The node is asked four times a second, which costs it less than one page that asks by itself,
/// and a listener learns of a failover while it happens.
final class ClusterFeed: AnswerSource {
  private static let interval = TimeSpan.milliseconds(250)
  /// Something is said at least so often: a line without news looks like a dead one.
  private static let silence = TimeSpan.seconds(2)

  private let request: Request
  private let server: HTTPServer
  private lazy var context = request.newContext(on: server, timeout: .seconds(1))
  /// Whoever waits for the next piece; nil from the moment when nobody does.
  private var connection: (any PieceTaker)?
  /// What was said last, and when.
  private var said: (document: [UInt8], at: Instant)?

  let endsWithInput = true

  init(_ request: Request, from server: HTTPServer) {
    self.request = request
    self.server = server
  }

  func next(for connection: any PieceTaker) {
    self.connection = connection
    if said == nil { ask() } else { askLater() }
  }

  func stop() {
    connection = nil
    context.end()
  }

  private func askLater() { context.schedule(after: Self.interval, ask) }

  private func ask() { context.submit(.clusterStatus, receive) }

  private func receive(_ reply: ClientReply) {
    guard let connection else { return }
    if case .failed(let error) = reply.body, error.code == .unauthenticated {
      self.connection = nil
      return connection.take(said == nil ? .instead(.refusal(Refusal(error))) : .end([]))
    }
    // While nobody can say, the last word holds.
    guard case .status(let status) = reply.body else { return askLater() }
    var json = JSONWriter()
    json.write(status)
    if let said, said.document == json.bytes, context.now.since(said.at) < Self.silence {
      return askLater()
    }
    let isFirst = said == nil
    said = (json.bytes, context.now)
    self.connection = nil
    let event: Bytes = Array("data: ".utf8)[...] + json.bytes + "\n\n".utf8
    guard isFirst else { return connection.take(.more(event)) }
    var head = ResponseHead(stamp: reply.stamp)
    head.content = .events
    connection.take(.begin(head, length: nil, event))
  }
}
