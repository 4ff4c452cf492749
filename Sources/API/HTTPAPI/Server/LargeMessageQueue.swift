internal import ClientConnections
internal import ClientProtocol
internal import LoopEnvironment
internal import NIOCore

/// Keeps one user's large bodies and pages from occupying an I/O thread. Parsing or rendering one
/// takes milliseconds, so users take turns, and the thread serves its sockets in between. While
/// several users are active, that pause is as long as the work was.
final class LargeMessageQueue {
  private let loop: any EventLoop
  private let batches: BatchScheduler
  private let group: HTTPServerGroup
  private var waiting = FairQueue<ObjectIdentifier, () -> Void>()
  private var isPaused = false
  private var lastUser: ObjectIdentifier?
  /// Whether two users have sent requests in the current tick, and in the one before.
  private var isShared = (now: false, before: false)

  init(on loop: any EventLoop, _ batches: BatchScheduler, _ group: HTTPServerGroup) {
    (self.loop, self.batches, self.group) = (loop, batches, group)
  }

  func noteRequest(of account: ClientAccount) {
    guard lastUser != ObjectIdentifier(account) else { return }
    (isShared.now, lastUser) = (lastUser != nil, ObjectIdentifier(account))
  }

  func tick() { isShared = (false, isShared.now) }

  @inline(__always)
  func isLarge(_ reply: ClientReply) -> Bool {
    guard case .range(let page) = reply.body else { return false }
    return page.bufferedBytes > group.limits.largeMessageBytes
  }

  /// Calls `deliver` in the user's turn, or at once with a rejection if too much is waiting.
  func submit(
    _ reply: ClientReply, for account: ClientAccount, _ deliver: @escaping (ClientReply) -> Void
  ) {
    // Charge only the per-item overhead, because the keys and values share the store's memory.
    let memory = ResponseMemory(group.unsentBytes, account)
    let size =
      if case .range(let page) = reply.body { page.items.count * KeyValue.overhead } else { 0 }
    guard !isPaused || memory.require(size) else {
      let error = HTTPRejection.tooManyResponseBytes.error
      return deliver(ClientReply(header: reply.header, body: .failed(error)))
    }
    submit(for: account) {
      memory.release()
      deliver(reply)
    }
  }

  /// Whether a request with such a body must wait for its turn.
  func delays(bodyBytes: Int) -> Bool {
    bodyBytes > group.limits.largeMessageBytes && (isShared.now || isShared.before)
  }

  func submit(for account: ClientAccount, _ work: @escaping () -> Void) {
    waiting.append(work, for: ObjectIdentifier(account))
    if !isPaused { runNext() }
  }

  private func runNext() {
    isPaused = waiting.count > 0
    guard let work = waiting.popFirst() else { return }
    let start = NIODeadline.now()
    work()
    guard isShared.now || isShared.before else { return batches.schedule(runNext) }
    loop.scheduleAfterPoll(in: NIODeadline.now() - start) { self.batches.schedule(self.runNext) }
  }
}
