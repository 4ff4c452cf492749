internal import CNghttp2
package import NIOCore

/// The server's side of an HTTP/2 connection, without I/O. It wraps libnghttp2 (decision 78).
///
/// The library must not parse or serialize from within its own callbacks. So `takeOutput` calls
/// no outside code, and returns nothing during `receive`.
package final class HTTP2Session {
  package typealias StreamID = Int32

  /// Whole frames for one write.
  package struct Output {
    package var bytes = ByteBuffer()
    /// To be called once the bytes are written.
    package var callbacks: [() -> Void] = []
    /// The streams that these frames close.
    package var closedStreams: [StreamID] = []
  }

  private var handle: OpaquePointer?
  /// Set only during `receive`.
  private var delegate: (any HTTP2SessionDelegate)?
  /// Input that arrived from within a callback. When a write fails, NIO reads the socket at once.
  private var deferredInput: [UInt8] = []
  private var limiter = HTTP2FrameLimiter()
  /// Each stream's unsent data. libnghttp2 has one pending DATA submission per queue.
  private var queues: [StreamID: HTTP2SendQueue] = [:]
  package private(set) var queuedBytes = 0
  private var output = Output()
  private var hasMalformedTrailer = false
  private var headerListBytes = 0
  private var isStopped = false
  private var secondsWithoutData = 0
  /// Why the session has stopped itself. The connection must then be closed.
  package private(set) var failure: HTTP2ConnectionError?

  /// Queues the server's connection preface.
  package init() throws(HTTP2ConnectionError) {
    var (callbacks, options): (OpaquePointer?, OpaquePointer?)
    defer {
      nghttp2_session_callbacks_del(callbacks)
      nghttp2_option_del(options)
    }
    check(nghttp2_session_callbacks_new(&callbacks))
    check(nghttp2_option_new(&options))
    if let failure { throw failure }
    Self.register(callbacks)
    nghttp2_option_set_no_auto_window_update(options, 1)
    nghttp2_option_set_no_auto_ping_ack(options, 1)
    nghttp2_option_set_no_closed_streams(options, 1)
    // gRPC calls need no validation: only a few headers are compared, and messages carry their own
    // lengths. The HTTP API validates the other requests.
    nghttp2_option_set_no_http_messaging(options, 1)
    // The library's limits would disconnect a busy client, or one whose CONTINUATION frames arrive
    // in several reads. `limiter` applies instead.
    nghttp2_lift_flood_limits(options)
    var created: OpaquePointer?
    let owner = Unmanaged.passUnretained(self).toOpaque()
    check(nghttp2_session_server_new2(&created, callbacks, owner, options))
    if let failure { throw failure }
    handle = created
    var settings = [
      (NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, HTTP2Limits.streams),
      (NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, HTTP2Limits.streamWindow),
      (NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HTTP2Limits.headerListBytes),
    ].map { nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: UInt32($1)) }
    // SETTINGS_NO_RFC7540_PRIORITIES: a client could make the priority tree expensive to maintain.
    if nghttp2_has_extensible_priorities() != 0 { settings.append(.init(settings_id: 9, value: 1)) }
    submit { nghttp2_submit_settings($0, 0, settings, settings.count) }
    submit { nghttp2_session_set_local_window_size($0, 0, 0, Int32(HTTP2Limits.connectionWindow)) }
  }

  deinit { nghttp2_session_del(handle) }

  /// Discards queued data, and makes all further calls do nothing.
  package func stop() {
    isStopped = true
    queues = [:]
  }

  /// Must be called once per second.
  package func tick() {
    limiter.tick()
    secondsWithoutData += 1
  }

  /// Whether the connection has just sent data, and the stream's flow-control window is open.
  package func isBeingRead(_ stream: StreamID) -> Bool {
    secondsWithoutData <= 1 && nghttp2_session_get_stream_remote_window_size(handle, stream) > 0
  }

  package var hasOutput: Bool { !isStopped && nghttp2_session_want_write(handle) != 0 }

  /// Whether nothing is left to do, after a protocol error or the client's GOAWAY.
  package var isFinished: Bool { isStopped || nghttp2_session_want_read(handle) == 0 && !hasOutput }

  private func fail(_ error: HTTP2ConnectionError) {
    if !isStopped { failure = error }
    isStopped = true
  }

  /// Fails the session if a libnghttp2 result is fatal. Other errors concern a closed stream, which
  /// is reported separately.
  private func check(_ result: Int32) {
    guard result < 0, nghttp2_is_fatal(result) != 0 else { return }
    let isInternal = result == NGHTTP2_ERR_NOMEM.rawValue
    let reason = String(cString: nghttp2_strerror(result))
    fail(HTTP2ConnectionError(code: isInternal ? .internalError : .protocolError, reason: reason))
  }

  private func submit(_ body: (OpaquePointer?) -> Int32) {
    if !isStopped { check(body(handle)) }
  }

  // MARK: Receiving

  package func receive(_ input: UnsafeRawBufferPointer, delegate: any HTTP2SessionDelegate) {
    guard self.delegate == nil else {
      deferredInput += input
      return
    }
    parse(input, delegate)
    while !deferredInput.isEmpty {
      exchange(&deferredInput, with: []).withUnsafeBytes { parse($0, delegate) }
    }
  }

  private func parse(_ input: UnsafeRawBufferPointer, _ delegate: any HTTP2SessionDelegate) {
    guard !isStopped else { return }
    do { try limiter.check(input) } catch { return fail(error) }
    self.delegate = delegate
    defer { self.delegate = nil }
    check(Int32(clamping: nghttp2_session_mem_recv(handle, input.baseAddress, input.count)))
    if !isStopped, nghttp2_session_get_outbound_queue_size(handle) > HTTP2Limits.controlFrames {
      fail(.tooManyUnreadFrames)
    }
  }

  /// Returns bytes to the connection's window. WINDOW_UPDATE is sent once half of it is returned.
  package func consume(_ count: Int) { submit { nghttp2_session_consume_connection($0, count) } }

  package func consume(_ count: Int, on stream: StreamID) {
    submit { nghttp2_session_consume_stream($0, stream, count) }
  }

  private func beginHeaders(_ frame: nghttp2_headers) {
    (headerListBytes, hasMalformedTrailer) = (0, false)
    guard frame.cat == NGHTTP2_HCAT_REQUEST else { return }
    submit { nghttp2_make_incremental($0, frame.hd.stream_id) }
    delegate?.requestBegan()
  }

  private func receiveHeader(
    _ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, isRequest: Bool
  ) {
    // RFC 9113, section 6.5.2.
    headerListBytes += name.count + value.count + 32
    guard headerListBytes <= HTTP2Limits.headerListBytes else { return fail(.headersTooLarge) }
    guard !isRequest else { return delegate?.receivedHeader(name: name, value: value) ?? () }
    // Trailers are otherwise ignored. A pseudo-header fails the first check (sections 8.1, 8.2.1).
    let isValid =
      !name.isEmpty && name.allSatisfy { 0x21..<0x7f ~= $0 && $0 != 0x3a && !(0x41...0x5a ~= $0) }
      && !value.contains { $0 == 0 || $0 == 0x0a || $0 == 0x0d }
    hasMalformedTrailer = hasMalformedTrailer || !isValid
  }

  private func endFrame(_ frame: UnsafePointer<nghttp2_frame>) {
    let header = frame.pointee.hd
    let isLast = UInt32(header.flags) & NGHTTP2_FLAG_END_STREAM.rawValue != 0
    switch nghttp2_frame_type(UInt32(header.type)) {
    case NGHTTP2_HEADERS where frame.pointee.headers.cat == NGHTTP2_HCAT_REQUEST:
      delegate?.headersEnded(on: header.stream_id, isLast: isLast)
    case NGHTTP2_HEADERS where !isLast || hasMalformedTrailer:
      delegate?.requestIsMalformed(on: header.stream_id)
    case NGHTTP2_HEADERS, NGHTTP2_DATA: delegate?.frameEnded(on: header.stream_id, isLast: isLast)
    case NGHTTP2_PING:
      let payload = withUnsafeBytes(of: frame.pointee.ping.opaque_data) {
        UInt64(bigEndian: $0.loadUnaligned(as: UInt64.self))
      }
      if UInt32(header.flags) & NGHTTP2_FLAG_ACK.rawValue == 0 {
        delegate?.receivedPing(payload)
      } else {
        delegate?.pingAcknowledged(payload)
      }
    case _: break
    }
  }

  private func close(_ stream: StreamID, code: UInt32) {
    discardQueue(of: stream)
    if let delegate { return delegate.streamClosed(stream) }
    output.closedStreams.append(stream)
    // Count resets that the client provokes against its limit too: they cost as much as its own.
    guard code != HTTP2ErrorCode.noError.rawValue else { return }
    do { try limiter.countReset() } catch { fail(error) }
  }

  // MARK: Sending

  /// Queues the headers that begin a response.
  package func send(_ headers: HTTP2Headers, on stream: StreamID) {
    submit(headers, NGHTTP2_FLAG_NONE, on: stream)
  }

  /// Queues data for a stream that has not been reported as closed.
  package func send(_ segment: HTTP2SendQueue.Segment, on stream: StreamID, isLast: Bool = false) {
    guard !isStopped else { return }
    queuedBytes += segment.count
    // grpc-go may send a bandwidth-estimation ping for each frame that it receives.
    limiter.allowPings(1 + segment.count >> 14)
    let wasEmpty = queues[stream, default: HTTP2SendQueue()].append(segment)
    if isLast { queues[stream]?.endsStream = true }
    guard wasEmpty else { return }
    // End the DATA submission whenever the queue is empty. If deferred instead, it would need an
    // open flow-control window just to report its end, and so hold back the trailers.
    var provider = nghttp2_data_provider()
    provider.read_callback = { _, stream, _, limit, flags, _, owner in
      var (count, isLast) = (0, false)
      let result = HTTP2Session.dispatch(owner) {
        (count, isLast) = $0.queues[stream].map { ($0.count, $0.endsStream) } ?? (0, false)
      }
      flags?.pointee |= NGHTTP2_DATA_FLAG_NO_COPY.rawValue
      if !isLast { flags?.pointee |= NGHTTP2_DATA_FLAG_NO_END_STREAM.rawValue }
      if count <= limit { flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue }
      return result == 0 ? min(count, limit) : Int(result)
    }
    let result = nghttp2_submit_data(
      handle, UInt8(NGHTTP2_FLAG_END_STREAM.rawValue), stream, &provider)
    if result != 0 { discardQueue(of: stream) }
    check(result)
  }

  /// Ends a response after its queued data.
  package func finish(_ stream: StreamID, with trailers: HTTP2Headers) {
    guard let index = queues.index(forKey: stream) else {
      return submit(trailers, NGHTTP2_FLAG_END_STREAM, on: stream)
    }
    queues.values[index].trailers = trailers
  }

  package func reset(_ stream: StreamID, _ code: HTTP2ErrorCode) {
    submit { nghttp2_submit_rst_stream($0, 0, stream, code.rawValue) }
    // The stream closes only when the frame is sent, which a stalled client can delay.
    discardQueue(of: stream)
  }

  /// Queues a PING, which overtakes all other queued frames.
  package func ping(_ payload: UInt64, isAcknowledgment: Bool = false) {
    let flags = UInt8((isAcknowledgment ? NGHTTP2_FLAG_ACK : NGHTTP2_FLAG_NONE).rawValue)
    withUnsafeBytes(of: payload.bigEndian) { bytes in
      submit { nghttp2_submit_ping($0, flags, bytes.baseAddress) }
    }
  }

  /// Returns a GOAWAY frame to write between two outputs. It bypasses libnghttp2, which would stop
  /// exchanging pings once the last stream closes, whereas a drain ends with a ping.
  package static func goAway(lastStream: StreamID, _ error: HTTP2ConnectionError?) -> ByteBuffer {
    let reason = error?.reason ?? ""
    var frame = ByteBuffer()
    frame.writeMultipleIntegers(
      UInt32(8 + reason.utf8.count) << 8 | NGHTTP2_GOAWAY.rawValue, UInt8(0), StreamID(0),
      lastStream, (error?.code ?? .noError).rawValue)
    frame.writeString(reason)
    return frame
  }

  /// Serializes the frames that flow control permits, until they exceed `HTTP2Limits.writeBytes`.
  package func takeOutput() -> Output? {
    guard delegate == nil, hasOutput else { return nil }
    // Each response has three frames, and its header fields compress to a byte each.
    let responses = nghttp2_session_get_outbound_queue_size(handle) + queues.count
    let estimate = queuedBytes + 4 * HTTP2FrameLimiter.headerBytes * responses
    output.bytes = ByteBufferAllocator().buffer(capacity: min(estimate, HTTP2Limits.writeBytes))
    while !isOutputFull {
      var frame: UnsafePointer<UInt8>?
      let count = nghttp2_session_mem_send(handle, &frame)
      check(Int32(clamping: count))
      guard count > 0 else { break }
      output.bytes.writeBytes(UnsafeRawBufferPointer(start: frame, count: count))
    }
    return exchange(&output, with: Output())
  }

  private var isOutputFull: Bool { output.bytes.readableBytes >= HTTP2Limits.writeBytes }

  private func writeData(_ header: UnsafePointer<UInt8>?, count: Int, on stream: StreamID) {
    output.bytes.writeBytes(
      UnsafeRawBufferPointer(start: header, count: HTTP2FrameLimiter.headerBytes))
    guard let index = queues.index(forKey: stream) else { return }
    queues.values[index].move(count, to: &output)
    (queuedBytes, secondsWithoutData) = (queuedBytes - count, 0)
    if queues.values[index].count == 0, let trailers = queues.remove(at: index).value.trailers {
      submit(trailers, NGHTTP2_FLAG_END_STREAM, on: stream)
    }
  }

  private func submit(_ headers: HTTP2Headers, _ flag: nghttp2_flag, on stream: StreamID) {
    headers.withFields { fields, count in
      submit { nghttp2_submit_headers($0, UInt8(flag.rawValue), stream, nil, fields, count, nil) }
    }
  }

  private func discardQueue(of stream: StreamID) {
    queuedBytes -= queues.removeValue(forKey: stream)?.count ?? 0
  }

  // MARK: Callbacks

  /// - Returns: The callback's result, which makes the library return if the session has stopped.
  private static func dispatch(_ owner: UnsafeMutableRawPointer?, _ body: (HTTP2Session) -> Void)
    -> Int32
  {
    guard let owner else { return NGHTTP2_ERR_CALLBACK_FAILURE.rawValue }
    let session = Unmanaged<HTTP2Session>.fromOpaque(owner).takeUnretainedValue()
    if !session.isStopped { body(session) }
    return session.isStopped ? NGHTTP2_ERR_CALLBACK_FAILURE.rawValue : 0
  }

  private static func register(_ callbacks: OpaquePointer?) {
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks) { _, frame, owner in
      HTTP2Session.dispatch(owner) { if let frame { $0.beginHeaders(frame.pointee.headers) } }
    }
    nghttp2_session_callbacks_set_on_header_callback(callbacks) {
      _, frame, name, nameCount, value, valueCount, _, owner in
      HTTP2Session.dispatch(owner) {
        $0.receiveHeader(
          UnsafeRawBufferPointer(start: name, count: nameCount),
          UnsafeRawBufferPointer(start: value, count: valueCount),
          isRequest: frame?.pointee.headers.cat == NGHTTP2_HCAT_REQUEST)
      }
    }
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks) {
      _, _, stream, bytes, count, owner in
      HTTP2Session.dispatch(owner) {
        $0.delegate?.receivedData(UnsafeRawBufferPointer(start: bytes, count: count), on: stream)
      }
    }
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks) { _, frame, owner in
      HTTP2Session.dispatch(owner) { if let frame { $0.endFrame(frame) } }
    }
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks) { _, stream, code, owner in
      HTTP2Session.dispatch(owner) { $0.close(stream, code: code) }
    }
    nghttp2_session_callbacks_set_send_data_callback(callbacks) {
      _, frame, header, count, _, owner in
      var isFull = false
      let result = HTTP2Session.dispatch(owner) {
        if let frame { $0.writeData(header, count: count, on: frame.pointee.hd.stream_id) }
        isFull = $0.isOutputFull
      }
      return result == 0 && isFull ? NGHTTP2_ERR_PAUSE.rawValue : result
    }
  }
}
