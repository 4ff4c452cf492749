internal import BinaryCodec
internal import ClientProtocol

/// An answer that a client waits for: one reply, whenever it comes, or a line for each that comes.
final class SubscribedAnswer: AnswerSource, ReplyReceiver, Subscriber {
  /// What is made of the replies.
  enum Form {
    /// The first one is the answer.
    case once(ReplyForm)
    case lines(LineForm)
  }

  private let call: ClientCall
  private let port: any RequestPort
  private let form: Form
  private var subscription: (any Subscription)?
  private var hasBegun = false
  /// Whoever waits for the next piece.
  private var connection: (any PieceTaker)?

  let endsWithInput = true

  init(_ call: ClientCall, to port: any RequestPort, as form: Form) {
    self.call = call
    self.port = port
    self.form = form
  }

  func next(for connection: any PieceTaker) {
    self.connection = connection
    if let subscription { return subscription.next() }
    guard let first = call.firstRevision, first > port.stamp.revision.next else {
      return subscribe()
    }
    // This node may only be behind the others.
    let question = ClientRequest.examine(.keys([]), .linearizable)
    port.submit(ClientCall(question, timeoutMilliseconds: Self.patience), from: self, tag: 0)
  }

  private static let patience: UInt32 = 5000

  func deliver(_ reply: ClientReply, tag: UInt64) {
    guard let connection, subscription == nil else { return }
    let newest = reply.stamp.revision
    if case .failed(let error) = reply.body {
      connection.take(end(error))
    } else if let first = call.firstRevision, first > newest.next {
      connection.take(end(ClientError(.futureRevision(current: newest))))
    } else {
      subscribe()
    }
  }

  private func subscribe() {
    let subscription = port.subscribe(call, for: self)
    self.subscription = subscription
    subscription.next()
  }

  func stop() {
    connection = nil
    subscription?.cancel()
    subscription = nil
  }

  func hear(_ news: News) {
    guard let connection else { return }
    self.connection = nil
    connection.take(piece(of: news))
  }

  private func piece(of news: News) -> AnswerPiece {
    switch (news, form) {
    case (.reply(let reply), .once(let form)): return .instead(.reply(reply, form))
    case (.reply(let reply), .lines(let form)):
      do throws(ClientError) {
        if case .failed(let error) = reply.body { throw error }
        let line = try form.line(of: reply)
        return hasBegun ? .more(line) : begin(form, reply.stamp, line)
      } catch {
        return end(error)
      }
    case (.end(let reason), _): return end(reason)
    }
  }

  private func begin(_ form: LineForm, _ stamp: ReplyStamp, _ line: Bytes) -> AnswerPiece {
    hasBegun = true
    var head = ResponseHead(stamp: stamp)
    head.content = form.content
    return .begin(head, length: nil, line)
  }

  /// An answer that has begun cannot become an error any more; its last line can tell it.
  private func end(_ reason: ClientError?) -> AnswerPiece {
    guard hasBegun, case .lines(let form) = form else {
      return .instead(.refusal(Refusal(reason ?? .nothingCame)))
    }
    return .end(reason.map { form.line(of: $0) } ?? [])
  }
}

extension ClientCall {
  /// Where a watch begins that says so.
  fileprivate var firstRevision: Revision? {
    if case .watch(let query) = request { query.from } else { nil }
  }
}

extension ClientError {
  fileprivate static let nothingCame = ClientError(
    .timeout, "what was waited for did not happen; wait again", outcome: .notApplied,
    retryable: true)
}
