internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import NIOCore

/// The cluster's status, and again whenever it is another: for pages that show it.
///
/// The node is asked four times a second, which costs it less than one page that asks by itself,
/// and a listener learns of a failover while it happens.
final class ClusterFeed: AnswerSource, ReplyReceiver {
  private static let interval = TimeAmount.milliseconds(250)
  /// Something is said at least so often: a line without news looks like a dead one.
  private static let silence = TimeAmount.seconds(2)

  private let port: any RequestPort
  private let loop: any EventLoop
  /// Whoever waits for the next piece; nil from the moment when nobody does.
  private var connection: (any PieceTaker)?
  private var timer: Scheduled<Void>?
  /// What was said last, and when.
  private var said: (document: [UInt8], at: NIODeadline)?

  let endsWithInput = true

  private let caller: Caller?

  init(_ request: Request, from server: HTTPServer) {
    caller = request.caller
    port = server.port
    loop = server.loop
  }

  func next(for connection: any PieceTaker) {
    self.connection = connection
    if said == nil { ask() } else { askLater() }
  }

  func stop() {
    connection = nil
    timer?.cancel()
  }

  private func askLater() {
    timer = loop.assumeIsolated().scheduleTask(in: Self.interval) { self.ask() }
  }

  private func ask() {
    port.submit(
      ClientCall(.clusterStatus, timeoutMilliseconds: 1000, caller: caller), from: self, tag: 0)
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    guard let connection else { return }
    if case .failed(let error) = reply.body, error.code == .unauthenticated {
      self.connection = nil
      return connection.take(said == nil ? .instead(.refusal(Refusal(error))) : .end([]))
    }
    // While nobody can say, the last word holds.
    guard case .status(let status) = reply.body else { return askLater() }
    var json = JSONWriter()
    json.write(status)
    if let said, said.document == json.bytes, loop.now - said.at < Self.silence {
      return askLater()
    }
    let isFirst = said == nil
    said = (json.bytes, loop.now)
    self.connection = nil
    let event: Bytes = Array("data: ".utf8)[...] + json.bytes + "\n\n".utf8
    guard isFirst else { return connection.take(.more(event)) }
    var head = ResponseHead(stamp: reply.stamp)
    head.content = .events
    connection.take(.begin(head, length: nil, event))
  }
}
