internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// One client's connection: takes requests from its decoder, hands them to the node, writes the
/// answers in the order of the requests, and keeps the client within its limits. Lives on the
/// server's event loop.
///
/// Answers of one turn of the event loop gather in `out` and leave in one write at its end.
///
/// Invariants: `exchanges` holds the requests that were not answered on the wire, oldest first;
/// exchange i has the tag `firstTag + i`; only the newest can be `receiving`; each `waiting` one is
/// owed exactly one `deliver` by the port, also after the connection was closed.
final class ClientConnection: ChannelDuplexHandler, ReplyReceiver {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  let server: HTTPServer
  /// Held until the connection is gone. One that was closed before it was registered with the event
  /// loop ends a turn later, when nothing else may hold its listener.
  let listener: Listener
  var context: ChannelHandlerContext?

  var decoder: RequestDecoder
  /// The unfinished line that the decoder left; usually empty.
  var unread = ByteBuffer()
  var intake = Intake.idle
  var language = Language.unknown
  /// The server's tick at which `intake`, or the wait for its next request, began.
  var since: UInt64 = 0
  var exchanges = CircularBuffer<Exchange>(initialCapacity: 4)
  var firstTag: UInt64 = 0

  var out = ByteBuffer()
  var output = Output.open
  var pace = Pace.steady
  /// Flushed at the end of this turn.
  var isMarked = false
  /// Bytes of answers so far.
  var sentBytes = 0
  /// Bytes written while the client lags.
  var unsentBytes = 0
  private var isReadHeld = false
  /// Whether the client has begun to speak TLS.
  var isEncrypted = false
  /// The user whom the client's certificate names. It is proven, unlike anything that a request
  /// says. Nil without a certificate; known once the first request has come.
  private(set) lazy var callerName: String? =
    isEncrypted ? context.flatMap { server.security?.callerName(on: $0.channel) } : nil
  var certificate: Credential? { callerName.map { .certificate($0) } }
  /// It is being found out who sent the newest request; what follows it waits.
  var isAuthenticating = false
  /// The connection's ends as they were reported to the address; nil when they were not.
  private var ends: (local: SocketAddress, remote: SocketAddress)?

  init(_ server: HTTPServer, _ listener: Listener) {
    self.server = server
    self.listener = listener
    decoder = RequestDecoder(server.limits)
    since = server.tick
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    listener.connections[ObjectIdentifier(self)] = self
    server.gauges.connectionOpened()
  }

  func channelActive(context: ChannelHandlerContext) {
    if listener.isVirtual, let watcher = server.virtualConnectionWatcher,
      let local = context.channel.localAddress, let remote = context.channel.remoteAddress
    {
      ends = (local, remote)
      watcher.opened(local: local, remote: remote)
    }
    context.fireChannelActive()
  }

  func handlerRemoved(context: ChannelHandlerContext) { forget() }

  func channelInactive(context: ChannelHandlerContext) {
    forget()
    context.fireChannelInactive()
  }

  private func forget() {
    guard context != nil else { return }
    context = nil
    if let ends { server.virtualConnectionWatcher?.closed(local: ends.local, remote: ends.remote) }
    out = ByteBuffer()
    unread = ByteBuffer()
    taken()
    if case .streaming(let streaming)? = exchanges.first?.state { streaming.source.stop() }
    // Requests that were submitted are counted until the port has answered them.
    for place in exchanges.indices {
      if case .waiting = exchanges[place].state { continue }
      server.gauges.heldBytes -= exchanges[place].heldBytes
      exchanges[place].heldBytes = 0
    }
    if let last = exchanges.last, case .receiving = last.state { exchanges.removeLast() }
    intake = .ended(.byClient)
    listener.connections[ObjectIdentifier(self)] = nil
    server.connectionClosed()
  }

  /// The last answer was written, or is about to be.
  var isClosing: Bool { output != .open }

  /// The exchange of the request that came last. There must be one.
  var newest: Exchange {
    get { exchanges[offset: exchanges.count - 1] }
    set { exchanges[offset: exchanges.count - 1] = newValue }
  }

  // MARK: Flow control

  /// The socket is not read while enough requests wait, while a refusal waits, or while the client
  /// does not take its answers. Its buffer fills then, and TCP slows the client down.
  private var mayRead: Bool {
    if case .http2 = language { return true }
    if case .refused? = exchanges.first?.state { return false }
    guard case .steady = pace, !isAuthenticating else { return false }
    return exchanges.count < server.limits.pipelined
  }

  func read(context: ChannelHandlerContext) {
    if mayRead { context.read() } else { isReadHeld = true }
  }

  /// The client lags no more, or is gone.
  private func taken() {
    server.gauges.unsentBytes -= unsentBytes
    unsentBytes = 0
  }

  /// Bytes of answers that wait for the client.
  var heldByChannel: Int {
    (try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
  }

  func resumeReading() {
    guard isReadHeld, mayRead, let context else { return }
    isReadHeld = false
    context.read()
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable {
      pace = .steady
      if isClosing { since = server.tick }
      taken()
      continueStreaming()
      resumeReading()
    } else if case .steady = pace {
      pace = .lagging(since: server.tick, taken: sentBytes - heldByChannel)
    }
    context.fireChannelWritabilityChanged()
  }
}
