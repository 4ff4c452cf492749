internal import CNghttp2

/// Rate-limits the frames that HTTP/2 flow control does not cover. It scans frame headers before
/// libnghttp2 does, whose own limits vary by version and which does not report ignored frames.
struct HTTP2FrameLimiter {
  static let headerBytes = 9

  /// The bytes before the next frame header.
  private var bytesToSkip = Int(NGHTTP2_CLIENT_MAGIC_LEN)
  /// The length, type and flags of a frame, as far as they have arrived.
  private var prefix: UInt64 = 0
  private var prefixBytes = 0
  private var pingBudget = HTTP2Limits.pingsPerSecond
  private var resetBudget = HTTP2Limits.resets
  private var continuations = 0
  private var emptyFrames = 0

  mutating func check(_ input: UnsafeRawBufferPointer) throws(HTTP2ConnectionError) {
    var offset = bytesToSkip
    while offset < input.count {
      prefix = prefix << 8 | UInt64(input[offset])
      prefixBytes += 1
      offset += 1
      guard prefixBytes == 5 else { continue }
      let length = Int(prefix >> 16)
      try count(nghttp2_frame_type(UInt32(prefix >> 8 & 255)), UInt32(prefix & 255), length)
      offset += Self.headerBytes - prefixBytes + length
      (prefix, prefixBytes) = (0, 0)
    }
    bytesToSkip = offset - input.count
  }

  private mutating func count(_ type: nghttp2_frame_type, _ flags: UInt32, _ length: Int)
    throws(HTTP2ConnectionError)
  {
    switch type {
    case NGHTTP2_HEADERS:
      (continuations, emptyFrames) = (0, 0)
      allowPings(1)
    case NGHTTP2_DATA:
      let isEmpty = length == 0 && flags & NGHTTP2_FLAG_END_STREAM.rawValue == 0
      emptyFrames = isEmpty ? emptyFrames + 1 : 0
      if emptyFrames > HTTP2Limits.emptyFrames { throw .tooManyEmptyFrames }
    case NGHTTP2_CONTINUATION:
      continuations += 1
      if continuations > HTTP2Limits.continuationFrames { throw .tooManyContinuations }
    case NGHTTP2_RST_STREAM: try countReset()
    case NGHTTP2_WINDOW_UPDATE: break
    case _:
      pingBudget -= 1
      if pingBudget < 0 { throw .tooManyPings }
    }
  }

  mutating func countReset() throws(HTTP2ConnectionError) {
    resetBudget -= 1
    if resetBudget < 0 { throw .tooManyResets }
  }

  mutating func allowPings(_ count: Int) {
    pingBudget = min(pingBudget + count, HTTP2Limits.pingBurst)
  }

  /// Must be called once per second.
  mutating func tick() {
    allowPings(HTTP2Limits.pingsPerSecond)
    resetBudget = min(resetBudget + HTTP2Limits.resetsPerSecond, HTTP2Limits.resets)
  }
}
