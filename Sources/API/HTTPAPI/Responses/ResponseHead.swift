internal import BinaryCodec
internal import ClientProtocol
internal import NIOCore
internal import RaftTypes

/// A response's status line and header fields, written as bytes in one fixed order.
struct ResponseHead {
  enum ContentType {
    case json, bytes, text, metrics
    /// Newline-delimited JSON.
    case ndjson
    /// Newline-delimited JSON labeled `application/json`, as etcd's clients expect.
    case jsonStream
    /// Server-sent events.
    case events
    /// The dashboard's HTML, CSS and JavaScript.
    case page, style, script
    /// 204 and 304: no content and no length (RFC 9110, section 8.6).
    case none
  }

  /// Whether the connection stays open after the response.
  enum KeepAliveMode {
    /// The HTTP/1.1 default, which needs no header.
    case keepAlive
    /// Sends `Connection: keep-alive`, for an HTTP/1.0 client that requested it.
    case explicitKeepAlive
    case close
  }

  var status = 200
  var content = ContentType.json
  var header: ReplyHeader
  var entityTag: Revision?
  var allow: String?
  var location: String?
  /// The log position and file size of the snapshot in the body.
  var snapshot: (position: LogPosition, size: UInt64)?

  init(header: ReplyHeader) { self.header = header }

  /// - Parameter date: Formatted according to RFC 9110, section 5.6.7.
  func write(
    date: [UInt8], _ framing: StreamingResponseState.Framing, _ persistence: KeepAliveMode,
    into out: inout ByteBuffer
  ) {
    let capacity = Limits.responseHeadBytes + (allow?.utf8.count ?? 0) + (location?.utf8.count ?? 0)
    out.writeWithOutputRawSpan(minimumWritableBytes: capacity) { text in
      text.append(Self.statusLine(status))
      text.append("\r\nDate: ")
      text.append(date)
      // Caches must revalidate with this node before reusing a response. Browsers must keep it from
      // other origins' pages, whose requests over plain HTTP can look like any other.
      text.append(
        """
        \r\nCache-Control: no-cache\r\nVary: Accept\r\nX-Content-Type-Options: nosniff\
        \r\nCross-Origin-Resource-Policy: same-origin\r\nX-Raft-Term:\u{20}
        """, header.term.number)
      text.append("\r\nX-Raft-Index: ", header.index.number)
      text.append("\r\nX-Revision: ", header.revision.number)
      text.append("\r\nX-Node: ", header.node.number)
      if let entityTag {
        text.append("\r\nETag: \"", entityTag.number)
        text.append("\"")
      }
      writeOptionalHeaders(persistence, into: &text)
      switch content {
      case .json: text.append("\r\nContent-Type: application/json")
      case .bytes: text.append("\r\nContent-Type: application/octet-stream")
      case .text: text.append("\r\nContent-Type: text/plain; charset=utf-8")
      case .metrics: text.append("\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8")
      // Disable proxy buffering, which would delay the streamed lines.
      case .ndjson:
        text.append("\r\nX-Accel-Buffering: no\r\nContent-Type: application/x-ndjson")
      case .jsonStream: text.append("\r\nX-Accel-Buffering: no\r\nContent-Type: application/json")
      case .events: text.append("\r\nX-Accel-Buffering: no\r\nContent-Type: text/event-stream")
      // Allow only same-origin resources, and forbid framing by other pages.
      case .page:
        text.append("\r\nContent-Security-Policy: default-src 'none'; script-src 'self'; ")
        text.append("style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; ")
        text.append("form-action 'none'; frame-ancestors 'none'")
        text.append("\r\nContent-Type: text/html; charset=utf-8")
      case .style: text.append("\r\nContent-Type: text/css; charset=utf-8")
      case .script: text.append("\r\nContent-Type: text/javascript; charset=utf-8")
      case .none:
        text.append("\r\n\r\n")
        return
      }
      switch framing {
      case .sized(let length): text.append("\r\nContent-Length: ", UInt64(length))
      case .chunked: text.append("\r\nTransfer-Encoding: chunked")
      case .untilClose: break
      }
      text.append("\r\n\r\n")
    }
  }

  private func writeOptionalHeaders(_ persistence: KeepAliveMode, into text: inout OutputRawSpan) {
    if let seconds = HTTPStatusMapping.retryAfter(status) {
      text.append("\r\nRetry-After: ", UInt64(seconds))
    }
    // A 401 must include a challenge (RFC 9110, section 11.6.1), which makes browsers prompt for
    // credentials.
    if status == 401 { text.append("\r\nWWW-Authenticate: Basic realm=\"quoin\"") }
    if let allow {
      text.append("\r\nAllow: ")
      text.append(Array(allow.utf8))
    }
    if let location {
      text.append("\r\nLocation: ")
      text.append(Array(location.utf8))
    }
    if let (position, size) = snapshot {
      text.append("\r\nX-Accel-Buffering: no\r\nX-Snapshot-Term: ", position.term.number)
      text.append("\r\nX-Snapshot-Index: ", position.index.number)
      text.append("\r\nX-Snapshot-Size: ", size)
    }
    switch persistence {
    case .keepAlive: break
    case .explicitKeepAlive: text.append("\r\nConnection: keep-alive")
    case .close: text.append("\r\nConnection: close")
    }
  }

  private static func statusLine(_ status: Int) -> StaticString {
    switch status {
    case 200: "HTTP/1.1 200 OK"
    case 202: "HTTP/1.1 202 Accepted"
    case 204: "HTTP/1.1 204 No Content"
    case 304: "HTTP/1.1 304 Not Modified"
    case 307: "HTTP/1.1 307 Temporary Redirect"
    case 400: "HTTP/1.1 400 Bad Request"
    case 401: "HTTP/1.1 401 Unauthorized"
    case 403: "HTTP/1.1 403 Forbidden"
    case 404: "HTTP/1.1 404 Not Found"
    case 405: "HTTP/1.1 405 Method Not Allowed"
    case 408: "HTTP/1.1 408 Request Timeout"
    case 409: "HTTP/1.1 409 Conflict"
    case 410: "HTTP/1.1 410 Gone"
    case 412: "HTTP/1.1 412 Precondition Failed"
    case 413: "HTTP/1.1 413 Content Too Large"
    case 415: "HTTP/1.1 415 Unsupported Media Type"
    case 417: "HTTP/1.1 417 Expectation Failed"
    case 422: "HTTP/1.1 422 Unprocessable Content"
    case 429: "HTTP/1.1 429 Too Many Requests"
    case 431: "HTTP/1.1 431 Request Header Fields Too Large"
    case 499: "HTTP/1.1 499 Client Closed Request"
    case 501: "HTTP/1.1 501 Not Implemented"
    case 502: "HTTP/1.1 502 Bad Gateway"
    case 503: "HTTP/1.1 503 Service Unavailable"
    case 504: "HTTP/1.1 504 Gateway Timeout"
    case 507: "HTTP/1.1 507 Insufficient Storage"
    default: "HTTP/1.1 500 Internal Server Error"
    }
  }
}

extension OutputRawSpan {
  fileprivate mutating func append(_ text: StaticString) {
    append(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }

  fileprivate mutating func append(_ text: [UInt8]) {
    text.withUnsafeBufferPointer { append($0) }
  }

  // Copies eight bytes at a time, because each append checks the remaining capacity.
  private mutating func append(_ text: UnsafeBufferPointer<UInt8>) {
    let bytes = UnsafeRawBufferPointer(text)
    var offset = 0
    while offset + 8 <= bytes.count {
      append(bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self), as: UInt64.self)
      offset += 8
    }
    while offset < bytes.count {
      append(bytes[offset])
      offset += 1
    }
  }

  fileprivate mutating func append(_ text: StaticString, _ number: UInt64) {
    append(text)
    var divisor: UInt64 = 1
    while number / divisor >= 10 { divisor *= 10 }
    while divisor > 0 {
      append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: number / divisor % 10))
      divisor /= 10
    }
  }
}
