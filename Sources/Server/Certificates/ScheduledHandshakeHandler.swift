package import NIOCore

/// Holds an accepted connection's input until the `HandshakeScheduler` lets TLS process it.
///
/// It adds the TLS handler in its first step, so a queued connection uses no TLS state. It removes
/// itself after the first application data rather than after the handshake, so that parsing the
/// certificate and setting up the protocol count against the budget too.
package final class ScheduledHandshakeHandler: ChannelDuplexHandler, RemovableChannelHandler,
  HandshakeScheduler.Step
{
  package typealias InboundIn = ByteBuffer
  package typealias InboundOut = ByteBuffer
  package typealias OutboundIn = ByteBuffer

  /// Returns the TLS handler for a connection's first bytes, or nil if it needs more of them.
  typealias Factory = (ByteBuffer, ChannelHandlerContext) -> (any ChannelHandler)?

  private final class PlaintextObserver: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    private(set) var hasRead = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      hasRead = true
      context.fireChannelRead(data)
    }
  }

  private let scheduler: HandshakeScheduler
  private let isPreferred: Bool
  private let makeTLS: Factory
  private let observer = PlaintextObserver()
  private var context: ChannelHandlerContext?
  private var input = ByteBuffer()
  private var waitedSteps = 0
  private var isReadPending = false
  private var isEndOfInputPending = false
  /// Whether received bytes are waiting for the scheduler.
  package private(set) var isQueued = false {
    didSet { if isQueued != oldValue { onQueueChange?(self) } }
  }
  package var onQueueChange: ((ScheduledHandshakeHandler) -> Void)?
  /// Whether TLS has received any input. Until then the client cannot have sent a request.
  package private(set) var isStarted = false

  init(
    _ scheduler: HandshakeScheduler, isPreferred: Bool = false, makeTLS: @escaping Factory
  ) {
    self.scheduler = scheduler
    self.isPreferred = isPreferred
    self.makeTLS = makeTLS
  }

  package func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  package func handlerRemoved(context: ChannelHandlerContext) { cancel() }

  package func channelInactive(context: ChannelHandlerContext) {
    cancel()
    context.fireChannelInactive()
  }

  package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isCanceled else { return }
    input.writeImmutableBuffer(unwrapInboundIn(data))
    guard isStarted || input.readableBytes <= Limits.queuedHandshakeBytes else {
      return context.close(promise: nil)
    }
    guard !isQueued else { return }
    isQueued = true
    let goesFirst = isStarted && waitedSteps < Limits.priorityHandshakeSteps
    if isPreferred {
      scheduler.submit(self, goesFirst ? .preferredStarted : .preferredNew)
    } else {
      scheduler.submit(self, goesFirst ? .started : .new)
    }
    // Count only a step that had to wait, because one that ran at once delayed no other handshake.
    if isQueued { waitedSteps += 1 }
  }

  /// Drops the event, because `run` fires it after delivering the queued input.
  package func channelReadComplete(context: ChannelHandlerContext) {}

  package func read(context: ChannelHandlerContext) {
    isReadPending = input.readableBytes > Limits.queuedHandshakeBytes
    if !isReadPending { context.read() }
  }

  package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event as? ChannelEvent == .inputClosed {
      guard isStarted else { return context.close(promise: nil) }
      // The queued input may hold a whole request, which the event must not overtake.
      isEndOfInputPending = isQueued
      if isQueued { return }
    }
    context.fireUserInboundEventTriggered(event)
  }

  var isCanceled: Bool { context == nil }

  private func cancel() {
    (context, input, isQueued) = (nil, ByteBuffer(), false)
    onQueueChange = nil
  }

  func run() {
    guard let context else { return }
    isQueued = false
    let pipeline = context.pipeline.syncOperations
    if !isStarted {
      guard let tls = makeTLS(input, context) else { return }
      isStarted = true
      do {
        try pipeline.addHandler(observer, position: .after(self))
        try pipeline.addHandler(tls, position: .after(self))
      } catch {
        return context.close(promise: nil)
      }
    }
    let bytes = input
    input = ByteBuffer()
    context.fireChannelRead(wrapInboundOut(bytes))
    context.fireChannelReadComplete()
    guard !isCanceled else { return }
    if isEndOfInputPending { context.fireUserInboundEventTriggered(ChannelEvent.inputClosed) }
    if isReadPending { read(context: context) }
    guard observer.hasRead, !isCanceled else { return }
    pipeline.removeHandler(observer, promise: nil)
    pipeline.removeHandler(context: context, promise: nil)
  }
}
