internal import BinaryCodec
internal import ClientProtocol
internal import Coordination
internal import JSONText

/// Tells a client who leads: at first, and whenever that changes. No leader is left out, however
/// short its time was.
final class ElectionWatch: AnswerSource, ReplyReceiver, Subscriber {
  private let request: Request
  private let server: HTTPServer
  private let form: LineForm
  private var queue: LockQueue
  /// Whom the client was told of last.
  private var told: KeyValue?
  private var hasBegun = false
  private var lines: Bytes = []
  private var subscription: (any Subscription)?
  private var connection: (any PieceTaker)?

  let endsWithInput = true

  init(_ request: Request, on server: HTTPServer) {
    self.request = request
    self.server = server
    queue = LockQueue(request.key)
    form = LineForm(request.fields.accepts.prefersEvents ? .events : .lines) { _, _ in }
  }

  private var places: KeyRange { LockGuard(name: request.key, token: Revision(0)).places }

  func next(for connection: any PieceTaker) {
    self.connection = connection
    if let subscription { return subscription.next() }
    do throws(ClientError) {
      let call = try request.call(.read(RangeQuery(range: places), .linearizable), server.limits)
      server.port.submit(call, from: self, tag: 0)
    } catch {
      end(error)
    }
  }

  func stop() {
    connection = nil
    subscription?.cancel()
    subscription = nil
  }

  /// Who stands there now.
  func deliver(_ reply: ClientReply, tag: UInt64) {
    guard connection != nil else { return }
    do throws(ClientError) {
      if case .failed(let error) = reply.body { throw error }
      let page = try reply.body.places()
      queue = LockQueue(request.key, page.items)
      let watch = WatchQuery(range: places, from: page.readRevision.next)
      // It may be another node's answer, which this one has yet to catch up with.
      let timeout = try request.timeout(server.limits)
      let call = ClientCall(
        .watch(watch), minIndex: reply.stamp.index, timeoutMilliseconds: timeout ?? .max)
      subscription = server.port.subscribe(call, for: self)
      note(page.readRevision)
      send()
    } catch {
      end(error)
    }
  }

  func hear(_ news: News) {
    guard connection != nil else { return }
    switch news {
    case .end(let error): end(error)
    case .reply(let reply):
      if case .failed(let error) = reply.body { return end(error) }
      if case .changes(let revisions) = reply.body {
        for change in revisions {
          queue.apply(change.events)
          // In the middle of a revision nobody knows yet who leads after it.
          if !change.isPart { note(change.revision) }
        }
      }
      if lines.isEmpty { subscription?.next() } else { send() }
    }
  }

  private func note(_ revision: Revision) {
    let leader = queue.places.first
    guard !hasBegun && lines.isEmpty || leader != told else { return }
    told = leader
    let name = request.key
    lines += form.line(revision) { $0.writeLeader(leader, of: name) }
  }

  private func send() {
    let (connection, lines) = (connection, lines)
    self.connection = nil
    self.lines = []
    guard !hasBegun else {
      connection?.take(.more(lines))
      return
    }
    hasBegun = true
    var head = ResponseHead(stamp: server.port.stamp)
    head.content = form.content
    connection?.take(.begin(head, length: nil, lines))
  }

  private func end(_ error: ClientError?) {
    let connection = connection
    self.connection = nil
    guard hasBegun else {
      connection?.take(.instead(.refusal(Refusal(error ?? .unexpectedReply))))
      return
    }
    connection?.take(.end(error.map { form.line(of: $0) } ?? []))
  }
}

extension JSONWriter {
  /// The members are there also when nobody leads: null.
  mutating func writeLeader(_ leader: KeyValue?, of name: Bytes) {
    beginObject()
    member("name", data: name)
    if let leader {
      member("value", data: leader.value)
      member("token", leader.createRevision.number)
      member("lease", leader.lease?.number ?? 0)
    } else {
      for member: StaticString in ["value", "token", "lease"] {
        self.name(member)
        null()
      }
    }
    endObject()
  }
}
