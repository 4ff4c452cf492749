internal import BinaryCodec
internal import ClientConnections
internal import ClientServices
internal import HTTP2Transport

/// The HTTP/2 stream that carries one gRPC call.
final class GRPCStream: RPCResponseSink {
  let id: HTTP2Session.StreamID
  private let connection: GRPCConnection
  private var decoder: GRPCMessageDecoder
  private var call: ActiveRPC?
  /// The queue that sends responses in chunks. Created when the first large response is sent.
  private var queue: ResponseQueue?
  private var hasResponded = false
  private var isLongLived = false
  private var hasInputEnded = false
  private var hasDeliveredEnd = false
  private var isInputPaused = false
  private var isDecodeScheduled = false
  private var isFinished = false
  /// Bytes received and not yet returned to the stream's flow-control window.
  private var received = 0
  /// The total size of the decoded request messages that are buffered until the call starts.
  private var requestBytes = 0
  /// The buffered bytes of a request that is incomplete or waits to run.
  private var input: BudgetCharge
  /// The size of a complete request that is queued and has not started.
  private var waitingBytes = 0 {
    didSet { connection.waitingBytes += waitingBytes - oldValue }
  }
  /// Response bytes that the client has not read yet.
  private var unsentBytes = 0
  private var callPermit: WeightedSemaphore.Permit?
  private var responsePermits: (connection: WeightedSemaphore.Permit, node: ResponseMemory)?
  /// Whether the call must fail if the node has no leader for several seconds (`hasleader`).
  let needsLeader: Bool
  private let isClientV3: Bool

  init(_ id: HTTP2Session.StreamID, on connection: GRPCConnection, _ head: GRPCRequestHead) {
    self.id = id
    self.connection = connection
    input = BudgetCharge(connection.server.group.partialRequestBytes, connection.client.anonymous)
    needsLeader = head.needsLeader
    isClientV3 = head.isClientV3
    decoder = GRPCMessageDecoder()
    decoder.limit = connection.server.settings.messageBytes
    decoder.isCompressed = head.encoding != nil
  }

  func begin(_ call: ActiveRPC) {
    isLongLived = call.isLongLived
    if call.method.access == .anonymous { decoder.limit = Limits.anonymousMessageBytes }
    if !isFinished { self.call = call }
  }

  // MARK: Receiving

  func receive(_ part: UnsafeRawBufferPointer) {
    guard !isFinished else { return }
    decoder.add(part)
    received += part.count
  }

  func frameEnded(isLast: Bool) {
    guard !isFinished else { return }
    hasInputEnded = isLast
    guard decoder.isCompressed || isDecodeScheduled else {
      while decodeMessage() != nil {}
      return didDecode()
    }
    if accountForInput(requestBytes + decoder.count) { scheduleDecode() }
  }

  func pauseInput() { isInputPaused = true }

  func resumeInput() {
    guard isInputPaused else { return }
    isInputPaused = false
    scheduleDecode()
  }

  /// Decodes through the chunk scheduler, because even a few bytes can take milliseconds to
  /// decompress, and a paused stream may have buffered a whole window of messages.
  private func scheduleDecode() {
    guard !isDecodeScheduled else { return }
    isDecodeScheduled = true
    connection.server.chunkScheduler.add { [self] in
      isDecodeScheduled = false
      let size = decodeMessage()
      if size == nil { didDecode() } else { scheduleDecode() }
      return (size ?? 0) + Limits.queuedMessageOverheadBytes
    }
  }

  /// Passes the next whole message to the call.
  /// - Returns: its size; nil if there is none.
  private func decodeMessage() -> Int? {
    do throws(GRPCStatus) {
      guard !isFinished, !isInputPaused, let message = try decoder.next() else { return nil }
      guard unsentBytes < Limits.streamUnsentBytes else { throw .tooManyRequests }
      requestBytes = call?.buffersInput == true ? requestBytes + message.count : 0
      call?.receive(message)
      return message.count
    } catch {
      fail(error)
      return nil
    }
  }

  /// Counts this stream's buffered input against the node-wide limit.
  /// - Returns: False if the limit is exceeded, in which case the call has been ended with an
  ///   error.
  private func accountForInput(_ bytes: Int) -> Bool {
    if bytes > input.amount, let call {
      input.transfer(to: call.account)
      guard input.admits(bytes - input.amount, isUrgent: call.method.isUrgent) else {
        fail(.tooManyRequests)
        return false
      }
    }
    input.amount = bytes
    return true
  }

  private func didDecode() {
    // A complete request usually starts at once, and then counts as a running call instead.
    let isReady = hasInputEnded && !decoder.isCompressed && !isInputPaused
    guard !isFinished, accountForInput(isReady ? 0 : requestBytes + decoder.count) else { return }
    guard !isInputPaused, !hasDeliveredEnd else { return }
    hasDeliveredEnd = hasInputEnded
    if hasInputEnded, decoder.count > 0 { return fail(.truncatedMessage) }
    if hasInputEnded, isLongLived {
      call?.inputEnded()
    } else if hasInputEnded {
      waitingBytes = requestBytes
      connection.start(self)
      if waitingBytes > 0 { _ = accountForInput(waitingBytes) }
    } else if received > HTTP2Limits.streamWindow / 8 {
      connection.consume(received, on: id)
      received = 0
    }
  }

  /// Runs the RPC after its request has been fully received. The RPC first waits for a permit from
  /// `callBudget`, which limits the total request size of the node's running calls.
  func start() {
    guard !isFinished else { return }
    var weight = max(requestBytes, Limits.callBytes)
    let work = min(requestBytes * Limits.transactionWeightFactor, Limits.transactionBytes)
    if work > weight, call?.method.path == "/etcdserverpb.KV/Txn" { weight = work }
    let permit = WeightedSemaphore.Permit(weight: weight)
    callPermit = permit
    let isUrgent = call?.method.isUrgent == true
    connection.server.callBudget.acquire(permit, for: call?.account, isUrgent: isUrgent) { [self] in
      (waitingBytes, input.amount) = (0, 0)
      call?.inputEnded()
    }
  }

  // MARK: Sending

  func send(_ message: [UInt8], onSent: (() -> Void)?) {
    send(ProtobufWriter(encoded: message), onSent: onSent)
  }

  func send(_ message: ProtobufWriter, onSent: (() -> Void)?) {
    guard !isFinished else { return }
    if !hasResponded {
      hasResponded = true
      connection.write(GRPCHeaders.response, on: id)
    }
    let onSent = onSent ?? trackUnsent(message.bytes.count + Limits.queuedMessageOverheadBytes)
    guard message.splices.isEmpty, message.size <= Limits.chunkBytes, queue?.isEmpty ?? true else {
      if queue == nil { queue = ResponseQueue(id, on: connection) }
      return queue?.append(message, onSent: onSent) ?? ()
    }
    let segment = HTTP2SendQueue.Segment(
      lengthBytes: GRPCMessageDecoder.prefixBytes, bytes: message.bytes[...], onSent: onSent)
    connection.write(segment, on: id)
  }

  /// Counts a response as unsent when the caller of `send` passed no `onSent` callback. The bytes
  /// also count against the connection's limit, unless the stream is long-lived: a stalled watch
  /// must not block other calls.
  /// - Returns: A callback that subtracts the bytes once they are written, or nil if they are
  ///   subtracted when the stream closes.
  private func trackUnsent(_ bytes: Int) -> (() -> Void)? {
    unsentBytes += bytes
    guard !isLongLived else { return { self.unsentBytes -= bytes } }
    connection.unsent.amount += bytes
    return nil
  }

  func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
    guard !isFinished else { return }
    guard responsePermits == nil else { return body() }
    let permit = WeightedSemaphore.Permit(weight: bytes)
    let server = connection.server
    let memory = ResponseMemory(server.group.responses, call?.account ?? connection.client.account)
    responsePermits = (permit, memory)
    // Stop counting this call against the node's limit on running calls. From here on, its progress
    // depends only on how fast clients read responses, and slow readers must not keep other calls
    // from starting.
    releaseCallPermit()
    connection.responseBudget.acquire(permit) { memory.reserve(bytes, on: server.loop, body) }
  }

  // MARK: Ending

  func end(_ status: GRPCStatus) {
    guard !isFinished else { return }
    close()
    // Use REFUSED_STREAM, which gRPC libraries retry once. etcd's Go client retries on the status.
    if status.code == .unavailable, status == .interrupted, !isClientV3, !hasResponded {
      return connection.reset(id, .refusedStream)
    }
    let trailers = hasResponded ? GRPCHeaders.trailers(status) : GRPCHeaders.trailersOnly(status)
    if let queue, !queue.isEmpty { return queue.finish(with: trailers) }
    connection.finish(id, with: trailers)
    // If no chunked response was queued, release the reserved memory now. Any remaining output is
    // already counted in `unsentBytes`.
    if queue == nil { releaseResponsePermits() }
  }

  // Resets the stream with INTERNAL_ERROR rather than CANCEL, because etcd's client closes its
  // watches on CANCEL instead of resuming them.
  func abort() { connection.reset(id, .internalError) }

  /// Ends a running call with an error.
  func fail(_ status: GRPCStatus) {
    if let call { call.end(status) } else { end(status) }
  }

  /// Interrupts a stream or a wait, so that the client resumes it on another node.
  func drain(isOverdue: Bool) -> DrainProgress {
    call?.interrupt(isOverdue: isOverdue)
    guard let call, !call.awaitsFirstRenewal else { return .waitingForClient }
    let isRunning =
      isLongLived ? hasInputEnded || !call.buffersInput : callPermit != nil && !hasResponded
    return isRunning ? .waitingForNode : .waitingForClient
  }

  /// Must be called once per second.
  /// - Returns: Whether the stream holds reserved memory while its client has stopped reading.
  func isStalled() -> Bool { responsePermits != nil && queue?.isStalled() == true }

  /// Releases the stream's resources after it has completed, been canceled or lost its connection.
  func remove() {
    let call = call
    if !isFinished { close() }
    call?.stop()
    queue.take()?.cancel()
    releaseResponsePermits()
    if !isLongLived { connection.unsent.amount -= unsentBytes }
  }

  private func close() {
    isFinished = true
    call = nil
    decoder = GRPCMessageDecoder()
    input.amount = 0
    if waitingBytes > 0 { waitingBytes = 0 }
    releaseCallPermit()
  }

  private func releaseCallPermit() {
    if let permit = callPermit.take() { connection.server.callBudget.release(permit) }
  }

  private func releaseResponsePermits() {
    guard let permits = responsePermits.take() else { return }
    permits.node.release()
    connection.responseBudget.release(permits.connection)
  }
}
