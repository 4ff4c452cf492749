internal import BinaryCodec
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// One call over gRPC, which is one stream of its connection.
final class GRPCStream: CallOutput {
  let id: HTTP2StreamID
  private let connection: GRPCConnection
  private var decoder: MessageDecoder
  private var call: OpenCall?
  /// Nil until there is a large message.
  private var queue: ResponseQueue?
  private var hasAnswered = false
  private var isLongLived = false
  private var hasInputEnded = false
  private var isDecodeScheduled = false
  private var isOver = false
  /// Bytes that came since the client was last told to go on.
  private var received = 0
  /// Bytes of the messages that the call keeps until it starts.
  private var requestBytes = 0
  /// Bytes that wait for the rest of their request.
  private var unfinished = 0 {
    didSet { connection.server.unfinishedBytes += unfinished - oldValue }
  }
  /// Bytes of a complete request that waits for its turn.
  private var waiting = 0 {
    didSet { connection.waitingBytes += waiting - oldValue }
  }
  /// Bytes of responses that the client has not taken.
  private var unsent = 0
  private var callPermit: Admission.Permit?
  private var responsePermits: (connection: Admission.Permit, node: Admission.Permit)?
  /// Whether it must end when the node knows no leader for long.
  let needsLeader: Bool

  init(_ id: HTTP2StreamID, on connection: GRPCConnection, _ head: GRPCRequestHead) {
    self.id = id
    self.connection = connection
    needsLeader = head.needsLeader
    decoder = MessageDecoder()
    decoder.limit = connection.server.settings.messageBytes
    decoder.isCompressed = head.coding != nil
  }

  func begin(_ call: OpenCall) {
    isLongLived = call.isLongLived
    if !isOver { self.call = call }
  }

  // MARK: Receiving

  func receive(_ part: ByteBuffer, isLast: Bool) {
    guard !isOver else { return }
    decoder.add(part)
    received += part.readableBytes
    hasInputEnded = isLast
    guard decoder.isCompressed else {
      while decodeMessage() != nil {}
      return didDecode()
    }
    if hold(requestBytes + decoder.count) { scheduleDecode() }
  }

  /// A few bytes can take milliseconds to decompress, so each message waits for its turn.
  private func scheduleDecode() {
    guard !isDecodeScheduled else { return }
    isDecodeScheduled = true
    connection.server.chunks.add { [self] in
      isDecodeScheduled = false
      let size = decodeMessage()
      if size == nil { didDecode() } else { scheduleDecode() }
      return (size ?? 0) + Limits.unsentOverhead
    }
  }

  /// Passes the next whole message to the call.
  /// - Returns: its size; nil if there is none.
  private func decodeMessage() -> Int? {
    do throws(Status) {
      guard !isOver, let message = try decoder.next() else { return nil }
      guard unsent < Limits.streamUnsentBytes else { throw .tooManyRequests }
      requestBytes = call?.buffersInput == true ? requestBytes + message.count : 0
      call?.receive(message)
      return message.count
    } catch {
      fail(error)
      return nil
    }
  }

  /// - Returns: false if the node has no room for so many bytes, and the call has failed.
  private func hold(_ bytes: Int) -> Bool {
    unfinished = bytes
    guard bytes > 0, connection.server.unfinishedBytes > Limits.unfinishedBytes else { return true }
    fail(.tooManyRequests)
    return false
  }

  private func didDecode() {
    // The window bounds a complete request, unless it was compressed.
    let isBounded = hasInputEnded && !decoder.isCompressed
    guard !isOver, hold(isBounded ? 0 : requestBytes + decoder.count) else { return }
    if hasInputEnded, isLongLived {
      call?.inputEnded()
    } else if hasInputEnded {
      waiting = requestBytes
      connection.start(self)
    } else if received > Limits.streamWindow / 2 {
      connection.admit(received, on: id)
      received = 0
    }
  }

  /// Starts the call of a complete request, as soon as the node has room for it.
  func start() {
    guard !isOver else { return }
    let permit = Admission.Permit(weight: max(requestBytes, Limits.callBytes))
    callPermit = permit
    connection.server.calls.acquire(permit) { [self] in
      waiting = 0
      call?.inputEnded()
    }
  }

  // MARK: Sending

  func send(_ message: [UInt8], taken: (() -> Void)?) {
    send(FieldWriter(encoded: message), taken: taken)
  }

  func send(_ message: FieldWriter, taken: (() -> Void)?) {
    guard !isOver else { return }
    if !hasAnswered {
      hasAnswered = true
      connection.write(.headers(.init(headers: GRPCHeaders.answer)), on: id)
    }
    let taken = taken ?? track(message.bytes.count + Limits.unsentOverhead)
    guard message.splices.isEmpty, message.size <= Limits.chunkBytes, queue?.isEmpty ?? true else {
      if queue == nil { queue = ResponseQueue(id, on: connection) }
      return queue?.append(message, taken: taken) ?? ()
    }
    var frame = ByteBufferAllocator().buffer(capacity: message.size + 5)
    frame.writeInteger(UInt8(0))
    frame.writeInteger(UInt32(message.size))
    frame.writeBytes(message.bytes)
    connection.write(frame, on: id, taken: taken)
  }

  /// Counts a response whose sender does not wait for it to leave. A stream that goes on answers
  /// for its own, so that a stalled watch holds up no other call.
  /// - Returns: what to do when it has left; nil if the end of the stream says so.
  private func track(_ bytes: Int) -> (() -> Void)? {
    unsent += bytes
    guard !isLongLived else { return { self.unsent -= bytes } }
    connection.unsentBytes += bytes
    return nil
  }

  func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
    guard !isOver else { return }
    guard responsePermits == nil else { return body() }
    let (own, shared) = (Admission.Permit(weight: bytes), Admission.Permit(weight: bytes))
    responsePermits = (own, shared)
    // From here on it waits for clients, not for the node.
    releaseCallPermit()
    connection.responses.acquire(own) { [server = connection.server] in
      server.responses.acquire(shared, body)
    }
  }

  // MARK: Ending

  func end(_ status: Status) {
    guard !isOver else { return }
    close()
    let headers = hasAnswered ? GRPCHeaders.trailers(status) : GRPCHeaders.refusal(status)
    let trailers = HTTP2Frame.FramePayload.headers(.init(headers: headers, endStream: true))
    if let queue, !queue.isEmpty { return queue.finish(with: trailers) }
    connection.write(trailers, on: id)
    // Without a queue, `unsentBytes` accounts for all that is left.
    if queue == nil { releaseResponsePermits() }
  }

  // After CANCEL, etcd's client would close its watches instead of resuming them.
  func abort() { connection.reset(id, .internalError) }

  /// Ends a call that would go on.
  func fail(_ status: Status) {
    if let call { call.end(status) } else { end(status) }
  }

  /// The node stops: what would go on for long ends, and goes on at another node.
  func drain() {
    if isLongLived { fail(.stopped) }
  }

  /// A second has passed.
  /// - Returns: whether it holds memory that others may wait for, and its client takes nothing.
  func isStalled() -> Bool { responsePermits != nil && queue?.isStalled() == true }

  /// The stream is closed: its responses have left, or the client has cancelled it or is gone.
  func remove() {
    let call = call
    if !isOver { close() }
    call?.stop()
    queue.take()?.cancel()
    releaseResponsePermits()
    if !isLongLived { connection.unsentBytes -= unsent }
  }

  private func close() {
    isOver = true
    call = nil
    decoder = MessageDecoder()
    if unfinished > 0 { unfinished = 0 }
    if waiting > 0 { waiting = 0 }
    releaseCallPermit()
  }

  private func releaseCallPermit() {
    if let permit = callPermit.take() { connection.server.calls.release(permit) }
  }

  private func releaseResponsePermits() {
    guard let permits = responsePermits.take() else { return }
    connection.server.responses.release(permits.node)
    connection.responses.release(permits.connection)
  }
}
