internal import NIOCore

/// Posts the messages of one event-loop iteration to a mailbox as a batch. Confined to that loop.
final class BatchingSender<Message: Sendable> {
  /// A batch of this size leaves at once, so that the receiver works while the sender continues.
  static var fullBatch: Int { 256 }

  private let mailbox: LoopMailbox<Message>
  private let loop: NIOIsolatedEventLoop
  private var batch: [Message] = []
  private var isFlushScheduled = false

  init(to mailbox: LoopMailbox<Message>, on loop: any EventLoop) {
    (self.mailbox, self.loop) = (mailbox, loop.assumeIsolated())
  }

  func send(_ message: consuming Message) {
    batch.append(message)
    if batch.count == Self.fullBatch { return flush() }
    guard !isFlushScheduled else { return }
    isFlushScheduled = true
    loop.execute {
      self.isFlushScheduled = false
      self.flush()
    }
  }

  private func flush() {
    guard !batch.isEmpty else { return }
    var full: [Message] = []
    full.reserveCapacity(batch.count)
    swap(&full, &batch)
    mailbox.post(full)
  }
}
