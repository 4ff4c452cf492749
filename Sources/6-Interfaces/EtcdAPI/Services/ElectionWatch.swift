internal import BinaryCodec
internal import ClientProtocol

/// Tells who leads, and what it proclaims, each time that changes.
final class ElectionWatch: OpenCall, Subscriber {
  let endsOnlyWithClient = true
  private let questions: Questions
  private var output: (any CallOutput)?
  private var subscription: (any Subscription)?
  private var places = KeyRange.all
  private var last: KeyValue?

  init(_ questions: Questions, _ output: any CallOutput) {
    self.questions = questions
    self.output = output
  }

  func hear(_ message: Bytes) {
    do throws(Status) {
      places = .prefix(try PlaceRequest(message).name + "/".utf8)
    } catch {
      end(error)
    }
  }

  func inputEnded() { look() }

  func stop() {
    output = nil
    subscription?.cancel()
    subscription = nil
  }

  private func end(_ status: Status) {
    let output = output
    stop()
    output?.end(status)
  }

  private func look() {
    guard output != nil else { return }
    questions.ask(.read(RangeQuery(range: places), .linearizable)) { reply in
      guard case .range(let page) = reply.body else { return self.end(reply.body.failure) }
      guard !page.more else { return self.end(.queueTooLong) }
      self.tell(page, self.questions.header(of: reply, at: page.readRevision))
    }
  }

  private func tell(_ page: RangeResult, _ header: Header) {
    guard let output else { return }
    if let first = page.items.oldest, first != last {
      last = first
      var writer = FieldWriter()
      writer.write(header)
      writer.write(2, first)
      output.send(writer.bytes)
    }
    let call = ClientCall(
      .awaitChange(RangeQuery(range: places), after: page.readRevision),
      timeoutMilliseconds: Limits.patienceMost, caller: questions.caller)
    subscription = questions.port.subscribe(call, for: self)
    subscription?.next()
  }

  func hear(_ news: News) {
    subscription = nil
    if case .end(let error?) = news, error.code != .compacted { return end(Status(error)) }
    look()
  }
}
