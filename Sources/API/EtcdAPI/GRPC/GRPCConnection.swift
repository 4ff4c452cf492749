internal import ClientProtocol
internal import ClientServices
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// The channel handler for one client's gRPC calls. Runs on the server's event loop, after
/// `NIOHTTP2Handler`, which handles framing and per-stream flow control.
final class GRPCConnection: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame
  typealias OutboundOut = HTTP2Frame

  let server: EtcdServer
  private(set) var context: ChannelHandlerContext?
  private(set) var streams: [HTTP2StreamID: GRPCStream] = [:]
  private var isFlushScheduled = false
  var drainStage = DrainStage.serving
  private(set) var lastStream = HTTP2StreamID.rootStream
  private var received = 0
  /// The streams whose requests are fully received but may not start until the client has read
  /// earlier responses.
  private var blocked = CircularBuffer<HTTP2StreamID>()
  private var pingBudget = Limits.pingsPerSecond
  let responseBudget = WeightedSemaphore(capacity: Limits.connectionResponseBytes)
  /// The total size of the requests that are fully received but still waiting to run. While it is
  /// high, the HTTP/2 flow-control window is not replenished, which slows the client down.
  var waitingBytes = 0 {
    didSet { if waitingBytes < oldValue { openWindow() } }
  }
  /// The size of unsent responses, excluding those of long-lived streams.
  var unsentBytes = 0 {
    didSet { server.unsentBytes += unsentBytes - oldValue }
  }
  /// Seconds since the last frame from the client.
  private var idleSeconds = 0

  /// The identity in the client's TLS certificate, if any.
  private let credential: Credential?

  init(_ server: EtcdServer, _ credential: Credential?) {
    self.server = server
    self.credential = credential
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    server.connections[ObjectIdentifier(self)] = self
    // `NIOHTTP2Handler` has already sent SETTINGS. Enlarge the connection window to fit several
    // messages.
    sendWindowUpdate(Limits.connectionWindow, on: .rootStream)
  }

  func handlerRemoved(context: ChannelHandlerContext) { cleanUp() }

  func channelInactive(context: ChannelHandlerContext) {
    cleanUp()
    context.fireChannelInactive()
  }

  private func cleanUp() {
    context = nil
    server.connections[ObjectIdentifier(self)] = nil
    let open = streams.values
    streams = [:]
    for stream in open { stream.remove() }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // A stream error has already been handled by resetting that stream.
    guard !(error is NIOHTTP2Errors.StreamError) else { return }
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // Compare the type first: each call triggers several events, and a failing cast is slow.
    if type(of: event) == StreamClosedEvent.self, let closed = event as? StreamClosedEvent {
      remove(closed.streamID)
    }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = unwrapInboundIn(data)
    idleSeconds = 0
    switch frame.payload {
    case .headers(let head):
      guard streams[frame.streamID] == nil else { return }
      open(frame.streamID, GRPCRequestHead(head.headers), isLast: head.endStream)
    case .data(let part):
      guard case .byteBuffer(let bytes) = part.data else { return }
      received += bytes.readableBytes
      server.receivedBytes += UInt64(bytes.readableBytes)
      streams[frame.streamID]?.receive(bytes, isLast: part.endStream)
      openWindow()
    case .rstStream: remove(frame.streamID)
    case .ping(let data, ack: true): pingAcknowledged(data)
    case .ping(_, ack: false), .settings(.settings), .priority: countPing()
    case _: break
    }
  }

  private func open(_ id: HTTP2StreamID, _ head: GRPCRequestHead, isLast: Bool) {
    guard acceptsStreams else { return reset(id, .refusedStream) }
    lastStream = max(lastStream, id)
    guard head.isPost else { return reject(id, status: "405") }
    guard head.isGRPC else { return reject(id, status: "415") }
    let stream = GRPCStream(id, on: self, head)
    allowPing()
    streams[id] = stream
    do throws(GRPCStatus) {
      if let encoding = head.encoding, encoding != "gzip" {
        throw GRPCStatus(
          .unimplemented, "grpc: Decompressor is not installed for grpc-encoding \"\(encoding)\"")
      }
      if head.needsLeader, server.node.leader == nil { throw .noLeader }
      stream.begin(
        try server.open(
          head.path, timeout: try head.timeout(), head.credential ?? credential, to: stream))
    } catch {
      return stream.end(error)
    }
    if isLast { stream.receive(ByteBuffer(), isLast: true) }
  }

  private func reject(_ id: HTTP2StreamID, status: String) {
    write(.headers(.init(headers: [":status": status], endStream: true)), on: id)
  }

  func reset(_ id: HTTP2StreamID, _ code: HTTP2ErrorCode) {
    write(.rstStream(code), on: id)
    remove(id)
  }

  private func remove(_ id: HTTP2StreamID) {
    streams.removeValue(forKey: id)?.remove()
    startBlocked()
  }

  // MARK: Backpressure

  /// Starts the RPC on `stream`, whose request has been fully received. If the client is behind in
  /// reading its responses, the RPC is queued instead.
  func start(_ stream: GRPCStream) {
    guard isBackedUp || !blocked.isEmpty else { return stream.start() }
    // Canceled streams are not removed from the queue eagerly, so compact it when it grows.
    if blocked.count > 2 * Limits.streams {
      blocked = CircularBuffer(blocked.filter { streams[$0] != nil })
    }
    blocked.append(stream.id)
  }

  private func startBlocked() {
    while !blocked.isEmpty, !isBackedUp { streams[blocked.removeFirst()]?.start() }
  }

  private var isBackedUp: Bool {
    let isUnderPressure = server.unsentBytes >= Limits.nodeUnsentBytes
    return unsentBytes >= (isUnderPressure ? Limits.unsentBytesUnderPressure : Limits.unsentBytes)
  }

  private func openWindow() {
    guard received > Limits.connectionWindow / 2, waitingBytes < Limits.waitingBytes else { return }
    sendWindowUpdate(received, on: .rootStream)
    received = 0
  }

  private func allowPing(_ count: Int = 1) {
    pingBudget = min(pingBudget + count, Limits.pingBurst)
  }

  /// Counts a PING, SETTINGS or PRIORITY frame against the connection's rate limit (`pingBudget`),
  /// and closes the connection if the limit is exceeded.
  private func countPing() {
    pingBudget -= 1
    guard pingBudget == -1 else { return }
    let reason = ByteBuffer(string: "too_many_pings")
    write(
      .goAway(lastStreamID: lastStream, errorCode: .enhanceYourCalm, opaqueData: reason),
      on: .rootStream)
    flush()
    context?.close(promise: nil)
  }

  // MARK: Writing

  func write(_ payload: HTTP2Frame.FramePayload, on stream: HTTP2StreamID) {
    guard let context else { return }
    context.write(wrapOutboundOut(HTTP2Frame(streamID: stream, payload: payload)), promise: nil)
    scheduleFlush()
  }

  /// - Parameter onSent: Called once the bytes are written. Not called if the stream ends first.
  func write(_ bytes: ByteBuffer, on stream: HTTP2StreamID, onSent: (() -> Void)?) {
    server.sentBytes += UInt64(bytes.readableBytes)
    // Allow the client one more ping per 16 KiB frame sent, because grpc-go may send a
    // bandwidth-estimation ping for each frame it receives.
    allowPing(1 + bytes.readableBytes >> 14)
    let payload = HTTP2Frame.FramePayload.data(.init(data: .byteBuffer(bytes)))
    guard let context, let onSent else { return write(payload, on: stream) }
    let promise = context.eventLoop.makePromise(of: Void.self)
    promise.futureResult.assumeIsolated().whenSuccess(onSent)
    context.write(wrapOutboundOut(HTTP2Frame(streamID: stream, payload: payload)), promise: promise)
    scheduleFlush()
  }

  func flush() { context?.flush() }

  /// Allows the client to send `count` more bytes.
  func sendWindowUpdate(_ count: Int, on stream: HTTP2StreamID) {
    write(.windowUpdate(windowSizeIncrement: count), on: stream)
  }

  // Coalesces all writes of an event-loop iteration into one flush.
  private func scheduleFlush() {
    guard !isFlushScheduled, let context else { return }
    isFlushScheduled = true
    context.eventLoop.assumeIsolated().execute {
      self.isFlushScheduled = false
      self.context?.flush()
    }
  }

  // MARK: Timeouts

  /// Called once per second to reset stalled streams and send keepalive pings.
  func tick() {
    idleSeconds += 1
    allowPing(Limits.pingsPerSecond)
    for stream in Array(streams.values) where stream.isStalled() { reset(stream.id, .cancel) }
    startBlocked()
    if idleSeconds == Limits.secondsUntilPing {
      write(.ping(HTTP2PingData(withInteger: 0), ack: false), on: .rootStream)
    }
    // Close an unresponsive connection to free its watches. TCP alone detects a dead client much
    // later, or never.
    if idleSeconds >= Limits.secondsUntilDisconnect { context?.close(promise: nil) }
  }

  /// Fails the calls that require a leader (etcd's `hasleader` request metadata), so that their
  /// clients switch to another node.
  func failCallsRequiringLeader() {
    for stream in Array(streams.values) where stream.needsLeader {
      stream.fail(.noLeader)
    }
  }
}
