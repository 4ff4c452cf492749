internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// The channel handler for one client connection. Decodes requests, submits them to the node,
/// writes the responses in request order, and enforces the limits. Confined to the server's event
/// loop.
///
/// Responses accumulate in `out` and are sent in one write at the end of each event-loop iteration.
///
/// Invariants: `exchanges` holds the requests whose responses have not been written, oldest first;
/// exchange i has the tag `firstTag + i`; only the newest can be `receiving`; the port calls
/// `deliver` exactly once for each `waiting` exchange, even after the connection has closed. Any
/// call that writes a response may close the connection before it returns.
final class ClientConnection: ChannelDuplexHandler, ClientReplyReceiver {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  let server: HTTPServer
  /// The listener that accepted this connection. The reference must be strong: if the connection
  /// closes before it is registered, its teardown runs one event-loop iteration later. By then,
  /// this may be the only reference to the listener.
  let listener: Listener
  let client: ConnectedClient
  var context: ChannelHandlerContext?

  var decoder: RequestDecoder
  /// Received bytes that have not been decoded yet, such as an incomplete header line or the input
  /// after a paused request. Usually empty.
  var unread = ByteBuffer()
  /// The size of `unread` and of an incomplete head, once it is large.
  var unparsed: BudgetCharge
  var inputState = ConnectionInputState.idle
  var wireProtocol = DetectedHTTPVersion.unknown
  var http2: (any DrainableConnection)?
  /// The open HTTP/2 streams, other than gRPC calls.
  var http2Requests = 0
  /// The server tick at which the current `inputState`, or the wait for the next request, began.
  var stateStartTick: UInt64 = 0
  var exchanges = CircularBuffer<HTTPExchange>(initialCapacity: 4)
  var firstTag: UInt64 = 0

  var out = ByteBuffer()
  var outputState = ConnectionOutputState.open
  var backpressure = BackpressureState.writable
  var isFlushScheduled = false
  /// Whether a write to the channel is in progress. If it fails, NIO delivers the socket's
  /// remaining input from within the write, and then closes the channel. That input must be
  /// ignored: it would overtake the bytes that are being decoded, and nobody is left to read its
  /// responses.
  var isSending = false
  /// The total number of response bytes written to the channel.
  var sentBytes = 0
  /// The bytes written while the channel was not writable.
  var unsent: ResponseMemory?
  private var isReadPending = false
  /// Whether the client has started a TLS handshake.
  var isEncrypted = false
  /// See `HTTPServer.connectionRejection`.
  var rejectionReason: String?
  /// Whether the client connected to a loopback address, which a wildcard listener has too.
  private(set) lazy var isAtLoopback = context?.channel.localAddress?.isLoopback ?? false
  /// The user name in the client's verified certificate, or nil without one. Available once the
  /// first request has arrived.
  lazy var certificate: Credential? =
    isEncrypted ? context.flatMap { server.security?.certificate(on: $0.channel) } : nil
  /// Whether the newest request is being authenticated. Later requests wait until that finishes.
  var isAuthenticating = false
  /// The newest request, while it waits for earlier ones to finish. `body` is nil if it is unread.
  var heldRequest: (request: Request, body: ByteBuffer?)?
  /// The concurrency class that all of the connection's running requests share.
  var running = Route.Concurrency.exclusive
  /// The `ClientCall.pipeline` of this connection's writes, once the client has pipelined one.
  var pipeline: UInt64?
  /// Whether the client has half-closed the connection. `unread` may still hold requests.
  var isInputClosed = false
  var permit: ConnectionPermit
  let openedTick: UInt64
  /// The input that waits for its turn among the TLS handshakes, and the tick when it began to.
  private(set) var queuedTLSInput: (kind: QueuedTLSInput, since: UInt64)?
  /// The ticks already spent in the TLS handshake queue. They do not count toward timeouts.
  private(set) var queuedTicks: UInt64 = 0
  /// Whether the last request was a health probe or a local status request, which are served even
  /// above the connection limit.
  var isProbe = false
  /// Maintained by `TimeoutSchedule`.
  var nextCheckTick: UInt64?

  init(
    _ server: HTTPServer, _ listener: Listener, _ permit: ConnectionPermit,
    from address: SocketAddress?
  ) {
    client = ConnectedClient(address: address?.ipAddress, server.group.accounts)
    unparsed = BudgetCharge(server.group.bufferedBytes, client.account)
    (self.permit, openedTick) = (permit, server.tick)
    self.server = server
    self.listener = listener
    decoder = RequestDecoder(server.limits)
    stateStartTick = server.tick
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    listener.connections[ObjectIdentifier(self)] = self
    server.metrics.connectionOpened()
    client.setConnected(true)
    if isReserved {
      server.reserved.append(self)
      client.leaveReserve = { [unowned self] in leaveReserve(as: $0) }
    }
    scheduleTimeoutCheck()
  }

  func handlerRemoved(context: ChannelHandlerContext) { cleanUp() }

  func channelInactive(context: ChannelHandlerContext) {
    cleanUp()
    context.fireChannelInactive()
  }

  private func cleanUp() {
    guard context != nil else { return }
    (context, http2, heldRequest) = (nil, nil, nil)
    releasePermit()
    server.timeouts.move(self, to: nil)
    out = ByteBuffer()
    unread = ByteBuffer()
    unparsed.amount = 0
    unsent.take()?.release()
    client.setConnected(false)
    if case .streaming(let streaming)? = exchanges.first?.state { streaming.source.stop() }
    // Subtract this connection's requests from the server's count of buffered bytes. Skip requests
    // that are still waiting for the node, because `deliver` subtracts them when their replies
    // arrive.
    for index in exchanges.indices {
      if case .waiting = exchanges[index].state { continue }
      exchanges[index].buffered.amount = 0
    }
    if let last = exchanges.last, case .receiving = last.state { exchanges.removeLast() }
    inputState = .ended(.byClient)
    listener.connections[ObjectIdentifier(self)] = nil
    server.metrics.connections -= 1
  }

  var isHandshakeQueued: Bool { queuedTLSInput != nil }

  /// The ticks of the current wait in the handshake queue. The total is capped, so that a client
  /// that sends byte by byte cannot keep its connection for as long as a flood lasts.
  var currentQueuedTicks: UInt64 {
    guard let since = queuedTLSInput?.since else { return 0 }
    return min(server.tick - since, server.limits.reserveTicks - queuedTicks)
  }

  func handshakeQueueChanged(to input: QueuedTLSInput?) {
    let waited = currentQueuedTicks
    queuedTicks += waited
    stateStartTick = min(server.tick, stateStartTick + waited)
    queuedTLSInput = input.map { ($0, server.tick) }
  }

  /// Whether the final response has been written or is about to be.
  var isClosing: Bool { outputState != .open }

  /// Whether decoding waits for the newest request to start.
  var isPaused: Bool { isAuthenticating || heldRequest != nil }

  /// The exchange of the most recent request. `exchanges` must not be empty.
  var newestExchange: HTTPExchange {
    get { exchanges[offset: exchanges.count - 1] }
    _modify { yield &exchanges[offset: exchanges.count - 1] }
  }

  func makeExchange(_ state: HTTPExchange.State, _ delivery: ResponseWriter.DeliveryOptions)
    -> HTTPExchange
  {
    HTTPExchange(
      state: state, delivery: delivery,
      buffered: BudgetCharge(server.group.bufferedBytes, client.account))
  }

  // MARK: Flow control

  /// Whether to keep reading from the socket. Reading pauses while a request waits to start, too
  /// many are pending, an overload rejection is waiting to be sent, or the client is not reading
  /// its responses. The socket buffer then fills, and TCP applies backpressure.
  private var mayRead: Bool {
    if case .http2 = wireProtocol { return true }
    if case .rejectionDelayed? = exchanges.first?.state { return false }
    guard case .writable = backpressure, !isPaused else { return false }
    return exchanges.count < server.limits.pipelined
  }

  func read(context: ChannelHandlerContext) {
    if mayRead { context.read() } else { isReadPending = true }
  }

  /// The number of response bytes in the channel's write buffer.
  var channelBufferedBytes: Int {
    (try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
  }

  func resumeReading() {
    guard isReadPending, mayRead, let context else { return }
    isReadPending = false
    context.read()
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable {
      backpressure = .writable
      if isClosing { stateStartTick = server.tick }
      unsent.take()?.release()
      continueStreaming()
      resumeReading()
    } else if case .writable = backpressure {
      backpressure = .lagging(since: server.tick, consumedBytes: sentBytes - channelBufferedBytes)
      checkTimeoutsAtNextTick()
    }
    context.fireChannelWritabilityChanged()
  }
}
