internal import ClientProtocol
internal import ClientServices
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// The calls of one client over HTTP/2. Lives on the server's event loop, behind the handler that
/// knows the protocol and holds back what the client has no room for, each stream by itself.
final class GRPCConnection: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame
  typealias OutboundOut = HTTP2Frame

  let server: EtcdServer
  private var context: ChannelHandlerContext?
  private var streams: [HTTP2StreamID: GRPCStream] = [:]
  private var isMarked = false
  private var isDraining = false
  private var received = 0
  /// Complete requests that wait for the client to take earlier responses.
  private var blocked = CircularBuffer<HTTP2StreamID>()
  private var pings = Limits.pingsPerSecond
  let responses = Admission(capacity: Limits.connectionResponseBytes)
  /// Of complete requests that have not started. They close the window, so the client waits too.
  var waitingBytes = 0 {
    didSet { if waitingBytes < oldValue { openWindow() } }
  }
  /// Of the responses to single calls that the client has not taken.
  var unsentBytes = 0 {
    didSet { server.unsentBytes += unsentBytes - oldValue }
  }
  /// Seconds since the client was heard.
  private var silence = 0

  /// What the connection itself says of the client.
  private let credential: Credential?

  init(_ server: EtcdServer, _ credential: Credential?) {
    self.server = server
    self.credential = credential
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    server.connections[ObjectIdentifier(self)] = self
    // The handler before this one has written the settings; this makes room for several messages.
    admit(Limits.connectionWindow, on: .rootStream)
  }

  func handlerRemoved(context: ChannelHandlerContext) { forget() }

  func channelInactive(context: ChannelHandlerContext) {
    forget()
    context.fireChannelInactive()
  }

  private func forget() {
    context = nil
    server.connections[ObjectIdentifier(self)] = nil
    let open = streams.values
    streams = [:]
    for stream in open { stream.remove() }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // What concerns one stream was answered by a reset of it.
    guard !(error is NIOHTTP2Errors.StreamError) else { return }
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // Each call brings several events, and a cast that fails is slow.
    if type(of: event) == StreamClosedEvent.self, let closed = event as? StreamClosedEvent {
      remove(closed.streamID)
      if isDraining, streams.isEmpty { context.close(promise: nil) }
    }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = unwrapInboundIn(data)
    silence = 0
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
    case .ping(_, ack: false), .settings(.settings), .priority: countPing()
    case _: break
    }
  }

  private func open(_ id: HTTP2StreamID, _ head: GRPCRequestHead, isLast: Bool) {
    guard head.isPost else { return refuse(id, status: "405") }
    guard head.isGRPC else { return refuse(id, status: "415") }
    let stream = GRPCStream(id, on: self, head)
    allowPing()
    streams[id] = stream
    do throws(Status) {
      if let coding = head.coding, coding != "gzip" {
        throw Status(
          .unimplemented, "grpc: Decompressor is not installed for grpc-encoding \"\(coding)\"")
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

  private func refuse(_ id: HTTP2StreamID, status: String) {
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

  /// Starts the call of a complete request, unless the client does not take its responses.
  func start(_ stream: GRPCStream) {
    guard isBackedUp || !blocked.isEmpty else { return stream.start() }
    // Cancelled streams stay in the queue until it moves.
    if blocked.count > 2 * Limits.streams {
      blocked = CircularBuffer(blocked.filter { streams[$0] != nil })
    }
    blocked.append(stream.id)
  }

  private func startBlocked() {
    while !blocked.isEmpty, !isBackedUp { streams[blocked.removeFirst()]?.start() }
  }

  private var isBackedUp: Bool {
    let isScarce = server.unsentBytes >= Limits.nodeUnsentBytes
    return unsentBytes >= (isScarce ? Limits.scarceUnsentBytes : Limits.unsentBytes)
  }

  private func openWindow() {
    guard received > Limits.connectionWindow / 2, waitingBytes < Limits.waitingBytes else { return }
    admit(received, on: .rootStream)
    received = 0
  }

  private func allowPing(_ count: Int = 1) { pings = min(pings + count, Limits.savedPings) }

  /// Other frames that cost work and belong to no call count too.
  private func countPing() {
    pings -= 1
    guard pings == -1 else { return }
    let reason = ByteBuffer(string: "too_many_pings")
    write(
      .goAway(lastStreamID: .maxID, errorCode: .enhanceYourCalm, opaqueData: reason),
      on: .rootStream)
    flush()
    context?.close(promise: nil)
  }

  // MARK: Writing

  func write(_ payload: HTTP2Frame.FramePayload, on stream: HTTP2StreamID) {
    guard let context else { return }
    context.write(wrapOutboundOut(HTTP2Frame(streamID: stream, payload: payload)), promise: nil)
    mark()
  }

  /// - Parameter taken: called when the bytes have left; not when the stream has ended before.
  func write(_ bytes: ByteBuffer, on stream: HTTP2StreamID, taken: (() -> Void)?) {
    server.sentBytes += UInt64(bytes.readableBytes)
    // A long message arrives in many frames, and each may prompt a ping.
    allowPing(1 + bytes.readableBytes >> 14)
    let payload = HTTP2Frame.FramePayload.data(.init(data: .byteBuffer(bytes)))
    guard let context, let taken else { return write(payload, on: stream) }
    let promise = context.eventLoop.makePromise(of: Void.self)
    promise.futureResult.assumeIsolated().whenSuccess(taken)
    context.write(wrapOutboundOut(HTTP2Frame(streamID: stream, payload: payload)), promise: promise)
    mark()
  }

  func flush() { context?.flush() }

  /// The client may send so many bytes more.
  func admit(_ count: Int, on stream: HTTP2StreamID) {
    write(.windowUpdate(windowSizeIncrement: count), on: stream)
  }

  // One flush at the end of a turn, however many answers it brought.
  private func mark() {
    guard !isMarked, let context else { return }
    isMarked = true
    context.eventLoop.assumeIsolated().execute {
      self.isMarked = false
      self.context?.flush()
    }
  }

  // MARK: Ending

  /// A second has passed.
  func tick() {
    silence += 1
    allowPing(Limits.pingsPerSecond)
    for stream in Array(streams.values) where stream.isStalled() { reset(stream.id, .cancel) }
    startBlocked()
    if silence == Limits.secondsUntilPing {
      write(.ping(HTTP2PingData(withInteger: 0), ack: false), on: .rootStream)
    }
    // Its watches would be held for ever: TCP alone notices much later, or never.
    if silence >= Limits.secondsUntilGone { context?.close(promise: nil) }
  }

  /// Calls that rely on a leader go to another node.
  func endLeaderless() {
    for stream in Array(streams.values) where stream.needsLeader {
      stream.fail(.noLeader)
    }
  }

  /// Asks the client to go elsewhere; what it has asked is answered first.
  func drain() {
    guard let context, !isDraining else { return }
    isDraining = true
    write(.goAway(lastStreamID: .maxID, errorCode: .noError, opaqueData: nil), on: .rootStream)
    for stream in Array(streams.values) { stream.drain() }
    guard streams.isEmpty else { return }
    context.flush()
    context.close(promise: nil)
  }
}
