internal import BinaryCodec
internal import ClientProtocol

/// Takes a client to a lock or to leadership: `Lock` and `Campaign` of etcd. Whoever put the oldest
/// key under the name has it; each of the others waits for the one before to go. The layout is that
/// of etcd's clients, so both kinds exclude each other.
final class PlaceCall: OpenCall, Subscriber {
  enum Purpose: Sendable { case lock, leadership }

  let endsOnlyWithClient = true
  private let purpose: Purpose
  private let questions: Questions
  private var output: (any CallOutput)?
  private var request = PlaceRequest()
  private var subscription: (any Subscription)?
  /// Own lease and key, once they are there.
  private var place: LeaderKey?

  init(_ purpose: Purpose, _ questions: Questions, _ output: any CallOutput) {
    self.purpose = purpose
    self.questions = questions
    self.output = output
  }

  func hear(_ message: Bytes) {
    do throws(Status) { request = try PlaceRequest(message) } catch { end(error) }
  }

  func inputEnded() {
    guard output != nil else { return }
    guard request.lease == 0 else { return queue(request.lease) }
    LeaseService.grant(questions, 0, seconds: Limits.sessionSeconds) { result in
      switch result {
      case .success((let lease, _)): self.queue(Int64(bitPattern: lease.id.number))
      case .failure(let status): self.end(status)
      }
    }
  }

  /// The client has given up: the next in the queue must not wait for it.
  func stop() {
    output = nil
    subscription?.cancel()
    subscription = nil
    guard let place else { return }
    self.place = nil
    questions.write(Command(.delete(Delete(range: .key(place.key))))) { _ in }
  }

  private func end(_ status: Status) {
    let output = output
    stop()
    output?.end(status)
  }

  private var places: KeyRange { .prefix(request.name + "/".utf8) }

  private func queue(_ lease: Int64) {
    let key = request.name + "/\(String(UInt64(bitPattern: lease), radix: 16))".utf8
    let put = Put(key: key, value: request.value, lease: LeaseID(UInt64(bitPattern: lease)))
    let isNew = Comparison(
      range: .key(key), relation: .equal, target: .createRevision(Revision(0)))
    let all = Transaction.Step.range(RangeQuery(range: places))
    // Whoever stands there already keeps the place, and a candidate its new proposal.
    let again: [Transaction.Step] = purpose == .lock ? [all] : [.put(put), all]
    let transaction = Transaction(compare: [isNew], success: [.put(put), all], failure: again)
    questions.write(Command(.transaction(transaction))) { result in
      switch result {
      case .failure(let status): self.end(status)
      case .success((let result, let header)):
        guard case .transaction(let done) = result.outcome, case .range(let page)? = done.steps.last
        else { return }
        self.place = LeaderKey(name: self.request.name, key: key, lease: lease)
        // Meanwhile the client may have gone.
        guard self.output != nil else { return self.stop() }
        self.judge(page, header)
      }
    }
  }

  private func judge(_ page: RangeResult, _ header: Header) {
    guard !page.more else { return end(.queueTooLong) }
    let items = page.items
    guard let key = place?.key, let own = items.first(where: { $0.key == key }) else {
      place = nil
      return end(.noSuchLease)
    }
    let before = items.filter { $0.createRevision < own.createRevision }
    guard let last = before.max(by: { $0.createRevision < $1.createRevision }) else {
      return finish(own, header)
    }
    let call = ClientCall(
      .awaitChange(RangeQuery(range: .key(last.key)), after: last.modRevision),
      timeoutMilliseconds: Self.longestWait, caller: questions.caller)
    subscription = questions.port.subscribe(call, for: self)
    subscription?.next()
  }

  /// A change that this node missed is found by looking again.
  private static let longestWait: UInt32 = 10_000

  func hear(_ news: News) {
    subscription = nil
    guard output != nil else { return }
    if case .end(let error?) = news, error.code != .compacted { return end(Status(error)) }
    questions.ask(.read(RangeQuery(range: places), .linearizable)) { reply in
      guard self.output != nil else { return }
      guard case .range(let page) = reply.body else { return self.end(reply.body.failure) }
      self.judge(page, self.questions.header(of: reply, at: page.readRevision))
    }
  }

  private func finish(_ own: KeyValue, _ header: Header) {
    guard var place, let output else { return }
    self.place = nil
    self.output = nil
    place.revision = Int64(bitPattern: own.createRevision.number)
    var writer = FieldWriter()
    writer.write(header)
    switch purpose {
    case .lock: writer.write(2, place.key)
    case .leadership: place.write(2, to: &writer)
    }
    output.send(writer.bytes)
    output.end(.ok)
  }
}
