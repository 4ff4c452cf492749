internal import Glibc
internal import NIOConcurrencyHelpers
internal import NIOCore
internal import NIOPosix

/// Carries batches of messages to an event loop, in order.
///
/// A pipe wakes the loop, not `EventLoop.execute`. NIO polls its sockets only when it has no tasks
/// left, so a steady flow of tasks from other threads would starve them.
final class LoopMailbox<Message: Sendable>: Sendable {
  private struct State {
    /// While there are batches, a wakeup is pending.
    var batches: [[Message]] = []
    /// Nil once the receiver has closed, so that a lingering reference holds no descriptors.
    var pipe: WakeupPipe?
  }

  /// A loop polls its sockets and runs its timers after about this many messages, which take it a
  /// few milliseconds.
  static var messagesPerIteration: Int { 1024 }

  private let state: NIOLockedValueBox<State>

  init() throws { state = NIOLockedValueBox(State(pipe: try WakeupPipe())) }

  var pipe: WakeupPipe? { state.withLockedValue { $0.pipe } }

  /// Queues a batch, from any thread. It is dropped if the receiver has closed its channel.
  func post(_ batch: [Message]) {
    let pipe = state.withLockedValue { state -> WakeupPipe? in
      guard let pipe = state.pipe else { return nil }
      state.batches.append(batch)
      return state.batches.count == 1 ? pipe : nil
    }
    pipe?.wake()
  }

  /// Delivers batches, earlier ones included, until the returned channel closes. Call it on `loop`.
  func open(on loop: any EventLoop, _ receive: @escaping ([Message]) -> Void)
    -> EventLoopFuture<any Channel>
  {
    guard let pipe else { return loop.makeFailedFuture(ChannelError.ioOnClosedChannel) }
    let input = fcntl(pipe.readEnd, F_DUPFD_CLOEXEC, 0)
    guard input >= 0 else {
      return loop.makeFailedFuture(IOError(errnoCode: errno, reason: "fcntl"))
    }
    let handler = NIOLoopBound(WakeupHandler(self, receive), eventLoop: loop)
    return NIOPipeBootstrap(group: loop)
      .channelOption(.maxMessagesPerRead, value: 1)
      .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 16))
      .channelInitializer { channel in
        loop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(handler.value) }
      }
      .takingOwnershipOfDescriptor(input: input)
  }

  private func take(into taken: inout [[Message]]) {
    let hasMore = state.withLockedValue { state in
      var count = 0
      for batch in state.batches {
        guard count < Self.messagesPerIteration else { break }
        taken.append(batch)
        count += batch.count
      }
      state.batches.removeFirst(taken.count)
      return !state.batches.isEmpty
    }
    if hasMore { pipe?.wake() }
  }

  private final class WakeupHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let mailbox: LoopMailbox
    private let receive: ([Message]) -> Void
    private var taken: [[Message]] = []

    init(_ mailbox: LoopMailbox, _ receive: @escaping ([Message]) -> Void) {
      (self.mailbox, self.receive) = (mailbox, receive)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      mailbox.take(into: &taken)
      for batch in taken { receive(batch) }
      taken.removeAll(keepingCapacity: true)
    }

    func channelInactive(context: ChannelHandlerContext) {
      mailbox.state.withLockedValue { $0 = State() }
    }
  }
}
