internal import BinaryCodec
internal import ClientProtocol
internal import Coordination
internal import JSONText
internal import NIOCore

/// Takes a client to its lock or office: asks the cluster step by step, keeps its place in the
/// queue while it waits, and gives the place up when the client hangs up or its patience ends.
///
/// Each step may be asked again without harm. So a client that waits here does not notice that the
/// cluster changes its leader.
final class LockAnswer: AnswerSource, ReplyReceiver, Subscriber {
  /// Writes what the client is told beside the grant itself.
  typealias Remark = @Sendable (inout JSONWriter) -> Void

  private var lock: LockRequest
  private let port: any RequestPort
  private let loop: any EventLoop
  private let wish: LeaseWish
  private let caller: Caller?
  private let remark: Remark
  /// How long the cluster may be without a leader; an election takes about a second.
  private let patienceWithCluster: TimeAmount
  /// A client that named its request may come back for its place.
  private let isNamed: Bool
  private var connection: (any PieceTaker)?
  private var subscription: (any Subscription)?
  private var renewals: RepeatedTask?
  private var patience: Scheduled<Void>?
  private var isImpatient = false
  /// The last request, and its number: replies to earlier ones are of no interest any more.
  private var asked: ClientRequest?
  private var tag: UInt64 = 0
  /// Since when the cluster has had no answer.
  private var trouble: NIODeadline?
  private var isOver = false

  let endsWithInput = true

  init(
    _ request: Request, _ wish: LeaseWish, timeout: UInt32?, on server: HTTPServer,
    remark: @escaping Remark = { _ in }
  ) {
    self.wish = wish
    caller = request.caller
    self.remark = remark
    patienceWithCluster = .milliseconds(Int64(timeout ?? 15_000))
    port = server.port
    loop = server.loop
    let key = request.fields.reservations?.name
    isNamed = key != nil
    lock = LockRequest(
      name: request.key, value: wish.value, timeToLive: wish.timeToLive, slots: wish.slots,
      key: key)
  }

  func next(for connection: any PieceTaker) {
    self.connection = connection
    take(lock.begin())
  }

  func stop() {
    guard !isOver else { return }
    // The client has gone: nobody must wait for its turn.
    finish(keepsPlace: isNamed)
    if isNamed, let surrender = lock.surrender { after(Self.timeToReturn) { $0.ask(surrender) } }
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    guard tag == self.tag else { return }
    if case .failed(let error) = reply.body, error.mayPass {
      let since = trouble ?? .now()
      trouble = since
      if .now() - since < patienceWithCluster { return askAgain() }
    }
    trouble = nil
    guard !isOver else { return }
    take(lock.hear(reply.body))
  }

  func hear(_ news: News) {
    guard !isOver else { return }
    subscription = nil
    switch news {
    case .reply(let reply): take(lock.hear(reply.body))
    // This node cannot say; another look at the queue will.
    case .end: later { $0.take($0.lock.hear(.progress($0.port.stamp.revision))) }
    }
  }

  private func take(_ step: LockRequest.Step) {
    switch step {
    case .ask(let request): ask(request)
    case .wait(let request):
      guard wish.wait > 0, !isImpatient else { return fail(lock.refusal) }
      losePatienceLater()
      keepPlace()
      let waiting = port.subscribe(
        ClientCall(request, timeoutMilliseconds: Self.longestLook, caller: caller), for: self)
      subscription = waiting
      waiting.next()
    case .granted(let grant): answer(grant)
    case .failed(let error): fail(error)
    }
  }

  /// A change that this node missed is found by looking again.
  private static let longestLook: UInt32 = 10_000
  private static let patienceOfCalls: UInt32 = 5_000
  private static let timeToReturn = TimeAmount.seconds(1)
  private static let pause = TimeAmount.milliseconds(100)

  private func ask(_ request: ClientRequest) {
    tag += 1
    asked = request
    port.submit(
      ClientCall(request, timeoutMilliseconds: Self.patienceOfCalls, caller: caller), from: self,
      tag: tag)
  }

  private func askAgain() {
    let tag = tag
    after(Self.pause) { this in
      guard this.tag == tag, let asked = this.asked else { return }
      this.ask(asked)
    }
  }

  private func later(_ body: @escaping (LockAnswer) -> Void) {
    after(Self.pause) { this in
      if !this.isOver { body(this) }
    }
  }

  @discardableResult
  private func after(
    _ time: TimeAmount, _ body: @escaping (LockAnswer) -> Void
  ) -> Scheduled<Void> {
    loop.assumeIsolated().scheduleTask(in: time) { body(self) }
  }

  private func losePatienceLater() {
    guard patience == nil else { return }
    patience = after(.milliseconds(Int64(clamping: wish.wait))) { this in
      this.isImpatient = true
      // Who is just being given the lock gets it.
      if this.subscription != nil { this.fail(this.lock.refusal) }
    }
  }

  private func keepPlace() {
    guard renewals == nil, let renewal = lock.renewal else { return }
    let most = Int64(clamping: Limits.waitMilliseconds)
    let span = TimeAmount.milliseconds(min(Int64(clamping: wish.timeToLive / 3), most))
    let this = NIOLoopBound(self, eventLoop: loop)
    renewals = loop.scheduleRepeatedTask(initialDelay: span, delay: span) { _ in
      // Its answer is not waited for: a place that was lost is noticed at the next look.
      this.value.port.submit(
        ClientCall(
          renewal, timeoutMilliseconds: Self.patienceOfCalls, caller: this.value.caller),
        from: this.value, tag: 0)
    }
  }

  private func answer(_ grant: LockRequest.Grant) {
    let (connection, remark) = (connection, remark)
    finish(keepsPlace: true)
    let form = ReplyForm(.other) { _, response throws(ClientError) in
      response.json.beginObject()
      response.json.member("name", data: grant.name)
      remark(&response.json)
      response.json.member("token", grant.token.number)
      response.json.member("lease", grant.lease.number)
      response.json.member("ttl_ms", grant.timeToLive)
      response.json.endObject()
    }
    let reply = ClientReply(stamp: port.stamp, body: .progress(port.stamp.revision))
    connection?.take(.instead(.reply(reply, form)))
  }

  private func fail(_ error: ClientError) {
    guard !isOver else { return }
    let connection = connection
    finish(keepsPlace: false)
    connection?.take(.instead(.refusal(Refusal(error))))
  }

  private func finish(keepsPlace: Bool) {
    isOver = true
    connection = nil
    subscription?.cancel()
    subscription = nil
    renewals?.cancel()
    patience?.cancel()
    tag += 1
    if !keepsPlace, let surrender = lock.surrender { ask(surrender) }
  }
}

extension ClientError {
  /// Whether the cluster is between two leaders, or this node has lost sight of it.
  fileprivate var mayPass: Bool {
    switch code {
    case .notLeader, .noQuorum, .timeout, .connectionLost, .starting, .stopping, .transferring: true
    case .overloaded, .diskFull, .memoryFull, .transferFailed, .changeUnderWay, .tooLarge,
      .badRequest, .notFound, .compareFailed, .compacted, .futureRevision, .sessionExpired,
      .leaseNotFound, .leaseExists, .locked, .lockLost, .notANumber, .operationDiffers, .settled,
      .methodNotAllowed, .internalError, .unauthenticated, .permissionDenied, .alreadyExists:
      false
    }
  }
}
