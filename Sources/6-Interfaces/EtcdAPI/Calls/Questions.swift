internal import BinaryCodec
internal import ClientProtocol
internal import NIOCore
internal import RaftTypes

/// What one call asks the node, and how long it waits for the answers.
struct Questions {
  let desk: Desk
  var patience: UInt32
  /// Nil: nobody needs to say who he is.
  let caller: Caller?
  /// The unary call that these requests serve; a stream tracks its own end.
  var call: UnaryCall?

  /// Whether the client has left. Whoever sends one request after another must stop then.
  var isCancelled: Bool { call?.isOver ?? false }

  var port: any EtcdPort { desk.port }

  func ask(
    _ request: ClientRequest, minIndex: LogIndex? = nil, _ then: @escaping (ClientReply) -> Void
  ) {
    desk.ask(
      ClientCall(
        request, minIndex: minIndex, timeoutMilliseconds: patience, caller: caller), then)
  }

  /// Has a command done. As in etcd, a follower answers once it has applied it too: clients go on
  /// with a watch or a serializable read there.
  /// - Parameter then: hears of it, or why it was not done.
  func write(
    _ command: Command, byteLimit: Int = Limits.requestBytes,
    _ then: @escaping (Result<(CommandResult, Header), Status>) -> Void
  ) {
    do throws(ClientError) {
      try command.operation.checkSizes()
    } catch {
      return then(.failure(Status(error)))
    }
    let bytes = command.encoded()[...]
    guard bytes.count <= byteLimit else { return then(.failure(.tooLarge)) }
    ask(.write(bytes)) { reply in
      switch reply.body {
      case .written(let result):
        if case .refused(let refusal) = result.outcome { return then(.failure(Status(refusal))) }
        let header = header(of: reply, at: result.revision)
        guard port.stamp.index < reply.stamp.index else { return then(.success((result, header))) }
        // A renewal changes nothing that could be read here, and is in a hurry.
        if case .renewed = result.outcome { return then(.success((result, header))) }
        // Any read that is not stale waits for all that is done. The write stands if it fails.
        ask(.examine(.keys([]), .linearizable)) { _ in then(.success((result, header))) }
      case let body: then(.failure(body.failure))
      }
    }
  }

  /// - Parameter revision: nil: the node's.
  func header(of reply: ClientReply, at revision: Revision? = nil) -> Header {
    header(revision ?? reply.stamp.revision, max(reply.stamp.term, port.stamp.term))
  }

  /// The node's own.
  var header: Header { header(port.stamp.revision, port.stamp.term) }

  private func header(_ revision: Revision, _ term: Term) -> Header {
    Header(cluster: desk.cluster, member: port.stamp.node, revision: revision, term: term)
  }
}

extension ClientReply.Body {
  /// Of an answer that is not what was asked for.
  var failure: Status {
    guard case .failed(let error) = self else { return .unexpectedResponse }
    return Status(error)
  }
}

/// Asks the node on behalf of all calls, and remembers who waits for which answer.
final class Desk: ReplyReceiver {
  let port: any EtcdPort
  let loop: any EventLoop
  let door: Door
  /// See `Limits.transactionResponseBytes`; tests choose less.
  var transactionResponseBytes = Limits.transactionResponseBytes
  private var waiting: [UInt64: (ClientReply) -> Void] = [:]
  private var lastTag: UInt64 = 0

  init(_ port: any EtcdPort, on loop: any EventLoop, _ door: Door) {
    self.door = door
    self.port = port
    self.loop = loop
  }

  var isFull: Bool { waiting.count >= Limits.inFlight }

  /// A cluster that was restored has another history, which clients must not compare with the old.
  private(set) lazy var cluster: UInt64 = {
    guard let cluster = port.cluster else { return 0 }
    return cluster.number &+ (cluster.epoch &- 1) &* 0x9e37_79b9_7f4a_7c15
  }()

  func ask(_ call: ClientCall, _ then: @escaping (ClientReply) -> Void) {
    lastTag += 1
    waiting[lastTag] = then
    port.submit(call, from: self, tag: lastTag)
  }

  func deliver(_ reply: ClientReply, tag: UInt64) { waiting.removeValue(forKey: tag)?(reply) }
}
