internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import HTTP2Transport
internal import LoopEnvironment
internal import NIOCore

/// The channel handler for one HTTP/2 connection. It serves gRPC calls, and passes other requests
/// to the HTTP API. Runs on the server's event loop.
final class GRPCConnection: ChannelInboundHandler, HTTP2SessionDelegate {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// The payload of grpc-go's bandwidth-estimation pings.
  static let bandwidthPing: UInt64 = 0x0204_1010_090e_0707

  let server: EtcdServer
  let session: HTTP2Session
  private var context: ChannelHandlerContext?
  private var head = GRPCRequestHead()
  private(set) var streams: [HTTP2Session.StreamID: GRPCStream] = [:]
  /// The fields of the latest request, until its path turns out to be a gRPC method.
  private var fields = HTTP2Fields()
  private var routes: (any HTTP2RequestServer)?
  private(set) var routeHandlers: [HTTP2Session.StreamID: any HTTP2RequestHandler] = [:]
  private var openStreams: BudgetCharge
  private var isFlushScheduled = false
  /// Whether the socket has yet to accept the last output. Further frames wait in the session.
  private var isWriting = false
  var drainStage = DrainStage.serving
  private(set) var lastStream: HTTP2Session.StreamID = 0
  /// Bytes received and not yet returned to the connection's flow-control window.
  private var received = 0
  /// The streams whose requests are fully received but may not start until the client has read
  /// earlier responses.
  private var blocked = CircularBuffer<HTTP2Session.StreamID>()
  private var isBandwidthPingPending = false
  private var isPingTimerScheduled = false
  /// Bytes written since the last acknowledgment of a bandwidth ping.
  private var bandwidthSample = 0
  let responseBudget = WeightedSemaphore(capacity: Limits.connectionResponseBytes)
  /// The total size of the requests that are fully received but still waiting to run. While it is
  /// high, the HTTP/2 flow-control window is not replenished, which slows the client down.
  var waitingBytes = 0 {
    didSet { if waitingBytes < oldValue { openWindow() } }
  }
  /// The size of unsent responses, excluding those that long-lived streams have queued.
  var unsent: BudgetCharge
  /// Seconds since the last frame from the client.
  private var idleSeconds = 0

  let client: ConnectedClient

  init(_ server: EtcdServer, _ client: ConnectedClient, _ routes: (any HTTP2RequestServer)?) throws
  {
    session = try HTTP2Session()
    (self.server, self.client, self.routes) = (server, client, routes)
    openStreams = BudgetCharge(server.group.accounts.streams, client.account)
    unsent = BudgetCharge(server.group.unsentBytes, client.account)
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    server.connections[ObjectIdentifier(self)] = self
    scheduleFlush()
  }

  func handlerRemoved(context: ChannelHandlerContext) { cleanUp() }

  func channelInactive(context: ChannelHandlerContext) {
    cleanUp()
    context.fireChannelInactive()
  }

  private func cleanUp() {
    context = nil
    session.stop()
    server.connections[ObjectIdentifier(self)] = nil
    let (open, handlers) = (streams.values, routeHandlers.values)
    (streams, routeHandlers, routes, openStreams.amount) = ([:], [:], nil, 0)
    for stream in open { stream.remove() }
    for handler in handlers { handler.stop() }
  }

  /// Ends the calls at once, because closing TLS waits for the client.
  private func close() {
    guard let context else { return }
    if let failure = session.failure {
      writeGoAway(lastStream: lastStream, failure)
      context.flush()
    }
    cleanUp()
    context.close(promise: nil)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) { close() }

  // MARK: Receiving

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    unwrapInboundIn(data).withUnsafeReadableBytes { session.receive($0, delegate: self) }
    if !session.isFinished { idleSeconds = 0 }
    continueOrClose()
  }

  func requestBegan() {
    head.reset()
    fields.removeAll()
  }

  func receivedHeader(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
    head.add(name: name, value: value)
    if head.methodIndex == nil { fields.append(name: name, value: value) }
  }

  func headersEnded(on id: HTTP2Session.StreamID, isLast: Bool) {
    guard acceptsStreams else { return reset(id, .refusedStream) }
    lastStream = max(lastStream, id)
    guard head.pathCount <= 1 else { return reset(id, .protocolError) }
    if !head.isGRPC || !head.isPost, head.methodIndex == nil, let routes {
      return route(id, to: routes, isLast)
    }
    guard head.isPost else { return reject(id, status: "405") }
    guard head.isGRPC else { return reject(id, status: "415") }
    let stream = GRPCStream(id, on: self, head)
    let isAdmitted = admitsStream(
      isUrgent: head.methodIndex.map { RPCMethods.all[$0].isUrgent } == true)
    streams[id] = stream
    defer { countStreams() }
    do throws(GRPCStatus) {
      if let encoding = head.encoding, encoding != "gzip" {
        throw GRPCStatus(
          .unimplemented, "grpc: Decompressor is not installed for grpc-encoding \"\(encoding)\"")
      }
      let method = try head.method()
      guard isAdmitted else { throw .tooManyRequests }
      if let denial = client.denial { throw GRPCStatus(.permissionDenied, denial.message) }
      // The node belongs to no cluster. This error makes clients retry at their next endpoint.
      if server.node.cluster == nil { throw .interrupted }
      if head.needsLeader, server.node.leader == nil { throw .noLeader }
      stream.begin(
        server.open(
          methodAt: method, timeout: try head.timeout(), head.credential ?? client.certificate,
          from: client, to: stream))
    } catch {
      return stream.end(error)
    }
    if isLast { stream.frameEnded(isLast: true) }
  }

  private func route(_ id: HTTP2Session.StreamID, to routes: any HTTP2RequestServer, _ isLast: Bool)
  {
    guard let handler = routes.makeHandler(fields, HTTP2RouteStream(id, on: self)) else {
      return reset(id, .protocolError)
    }
    guard admitsStream(isUrgent: handler.isUrgent) else { return reset(id, .refusedStream) }
    routeHandlers[id] = handler
    handler.start()
    if isLast { routeHandlers[id]?.inputEnded() }
    countStreams()
  }

  private func admitsStream(isUrgent: @autoclosure () -> Bool) -> Bool {
    guard openStreams.amount >= Limits.guaranteedStreams, !openStreams.admitsAnotherRequest(1),
      !openStreams.admitsAnotherRequest(1, isUrgent: isUrgent())
    else { return true }
    client.recordRejection(of: "a stream", for: client.account, reason: "too many are open")
    return false
  }

  private func countStreams() {
    openStreams.transfer(to: client.account)
    unsent.transfer(to: client.account)
    openStreams.amount = streams.count + routeHandlers.count
  }

  func receivedData(_ bytes: UnsafeRawBufferPointer, on id: HTTP2Session.StreamID) {
    received += bytes.count
    if let stream = streams[id] {
      server.receivedBytes += UInt64(bytes.count)
      stream.receive(bytes)
    } else if let handler = routeHandlers[id] {
      consume(bytes.count, on: id)
      handler.receive(bytes)
    }
    openWindow()
  }

  func frameEnded(on id: HTTP2Session.StreamID, isLast: Bool) {
    if let stream = streams[id] { return stream.frameEnded(isLast: isLast) }
    if isLast { routeHandlers[id]?.inputEnded() }
  }

  func requestIsMalformed(on id: HTTP2Session.StreamID) { reset(id, .protocolError) }

  private func reject(_ id: HTTP2Session.StreamID, status: String) {
    finish(id, with: HTTP2Headers([(":status", status)]))
  }

  func reset(_ id: HTTP2Session.StreamID, _ code: HTTP2ErrorCode) {
    session.reset(id, code)
    scheduleFlush()
    streamClosed(id)
  }

  func streamClosed(_ id: HTTP2Session.StreamID) {
    if let stream = streams.removeValue(forKey: id) {
      stream.remove()
    } else {
      routeHandlers.removeValue(forKey: id)?.stop()
    }
    openStreams.amount = streams.count + routeHandlers.count
    startBlocked()
  }

  // MARK: Backpressure

  /// Starts the RPC on `stream`, whose request has been fully received. If the client is behind in
  /// reading its responses, the RPC is queued instead.
  func start(_ stream: GRPCStream) {
    guard isBackedUp || !blocked.isEmpty else { return stream.start() }
    // Canceled streams are not removed from the queue eagerly, so compact it when it grows.
    if blocked.count > 2 * HTTP2Limits.streams {
      blocked = CircularBuffer(blocked.filter { streams[$0] != nil })
    }
    blocked.append(stream.id)
  }

  private func startBlocked() {
    while !blocked.isEmpty, !isBackedUp { streams[blocked.removeFirst()]?.start() }
  }

  private var isBackedUp: Bool {
    unsent.amount >= Limits.unsentBytesUnderPressure
      && (unsent.amount >= Limits.unsentBytes || !unsent.admitsAnotherRequest(1))
  }

  private func openWindow() {
    guard received > HTTP2Limits.connectionWindow / 8, waitingBytes < Limits.waitingBytes else {
      return
    }
    session.consume(received)
    received = 0
    scheduleFlush()
  }

  /// Allows the client to send `count` more bytes.
  func consume(_ count: Int, on stream: HTTP2Session.StreamID) {
    session.consume(count, on: stream)
    scheduleFlush()
  }

  // MARK: Pings

  /// grpc-go pings after every response unless a ping is outstanding, which doubles the packets of
  /// a sequential caller. So the acknowledgment is delayed while too little data flows for the
  /// client to enlarge its window.
  func receivedPing(_ payload: UInt64) {
    guard payload == Self.bandwidthPing, !isBandwidthPingPending else {
      return session.ping(payload, isAcknowledgment: true)
    }
    isBandwidthPingPending = true
    guard bandwidthSample < Limits.bandwidthSampleBytes else { return acknowledgeBandwidthPing() }
    guard !isPingTimerScheduled, let context else { return }
    isPingTimerScheduled = true
    let delay = TimeAmount.milliseconds(Limits.bandwidthPingMilliseconds)
    context.eventLoop.assumeIsolated().scheduleTask(in: delay) {
      self.server.housekeeping.submit {
        self.isPingTimerScheduled = false
        self.acknowledgeBandwidthPing()
      }
    }
  }

  private func acknowledgeBandwidthPing() {
    guard isBandwidthPingPending else { return }
    (isBandwidthPingPending, bandwidthSample) = (false, 0)
    session.ping(Self.bandwidthPing, isAcknowledgment: true)
    scheduleFlush()
  }

  // MARK: Writing

  func write(_ headers: HTTP2Headers, on stream: HTTP2Session.StreamID) {
    session.send(headers, on: stream)
    scheduleFlush()
  }

  func write(_ segment: HTTP2SendQueue.Segment, on stream: HTTP2Session.StreamID) {
    server.sentBytes += UInt64(segment.count)
    session.send(segment, on: stream)
    scheduleFlush()
  }

  func finish(_ stream: HTTP2Session.StreamID, with trailers: HTTP2Headers) {
    session.finish(stream, with: trailers)
    scheduleFlush()
  }

  /// Buffers a GOAWAY frame, which is sent with the next write or by `flushGoAway`.
  func sendGoAway(lastStream: HTTP2Session.StreamID) {
    // SETTINGS must be the first frame.
    flush()
    writeGoAway(lastStream: lastStream, nil)
  }

  /// Writes the queued frames, and a GOAWAY that precedes them, in one system call.
  func flushGoAway() {
    flush()
    context?.flush()
  }

  private func writeGoAway(lastStream: HTTP2Session.StreamID, _ error: HTTP2ConnectionError?) {
    let frame = HTTP2Session.goAway(lastStream: lastStream, error)
    context?.write(wrapOutboundOut(frame), promise: nil)
  }

  /// Writes the queued frames as one buffer, so that they share TLS records.
  func flush() {
    guard !isWriting, let context else { return }
    if bandwidthSample + session.queuedBytes >= Limits.bandwidthSampleBytes {
      acknowledgeBandwidthPing()
    }
    guard let output = session.takeOutput() else { return }
    let (count, callbacks) = (output.bytes.readableBytes, output.callbacks)
    isWriting = true
    bandwidthSample += count
    unsent.amount += count
    let written = context.writeAndFlush(wrapOutboundOut(output.bytes))
    written.assumeIsolated().whenComplete { [self] result in
      isWriting = false
      unsent.amount -= count
      guard case .success = result else { return close() }
      for callback in callbacks { callback() }
      startBlocked()
      continueOrClose()
    }
    for id in output.closedStreams { streamClosed(id) }
  }

  private func continueOrClose() {
    if session.hasOutput {
      scheduleFlush()
    } else if session.failure != nil || session.isFinished && !isWriting {
      close()
    }
  }

  // Coalesces all writes of an event-loop iteration into one flush.
  func scheduleFlush() {
    guard !isFlushScheduled, !isWriting, let context else { return }
    isFlushScheduled = true
    context.eventLoop.assumeIsolated().execute {
      self.isFlushScheduled = false
      self.flush()
    }
  }

  // MARK: Timeouts

  /// Called once per second to reset stalled streams and send keepalive pings.
  func tick() {
    idleSeconds += 1
    session.tick()
    for stream in Array(streams.values) where stream.isStalled() { reset(stream.id, .cancel) }
    for id in Array(routeHandlers.keys) { routeHandlers[id]?.tick() }
    startBlocked()
    if idleSeconds == Limits.secondsUntilPing { session.ping(0) }
    continueOrClose()
    // Close an unresponsive connection to free its watches. TCP alone detects a dead client much
    // later, or never.
    if idleSeconds >= Limits.secondsUntilDisconnect { close() }
  }

  /// Fails the calls that require a leader (etcd's `hasleader` request metadata), so that their
  /// clients switch to another node.
  func failCallsRequiringLeader() {
    for stream in Array(streams.values) where stream.needsLeader {
      stream.fail(.noLeader)
    }
  }
}
