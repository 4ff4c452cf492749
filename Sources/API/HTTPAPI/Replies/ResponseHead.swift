internal import BinaryCodec
internal import ClientProtocol
internal import NIOCore
internal import RaftTypes

/// A response's status line and header fields, written as bytes in one fixed order.
struct ResponseHead {
  enum Content {
    case json, bytes, text, metrics
    /// JSON documents, one a line.
    case lines
    /// The same, with the media type that etcd's clients expect.
    case documents
    /// Server-sent events.
    case events
    /// Parts of the dashboard.
    case page, style, script
    /// 204 and 304: no content and no length (RFC 9110, section 8.6).
    case none
  }

  /// What becomes of the connection afterwards.
  enum Persistence {
    /// The habit of HTTP/1.1, unspoken.
    case keepAlive
    /// Spoken, for a client of HTTP/1.0 that asked for it.
    case keepAliveSpoken
    case close
  }

  var status = 200
  var content = Content.json
  var stamp: ReplyStamp
  var entityTag: Revision?
  var allow: String?
  /// The snapshot that the body is of, and how long its file is.
  var snapshot: (position: LogPosition, size: UInt64)?

  init(stamp: ReplyStamp) { self.stamp = stamp }

  /// - Parameter date: as RFC 9110, section 5.6.7, writes it.
  func write(
    date: [UInt8], _ framing: Streaming.Framing, _ persistence: Persistence,
    into out: inout ByteBuffer
  ) {
    let most = Limits.responseHeadBytes + (allow?.utf8.count ?? 0)
    out.writeWithOutputRawSpan(minimumWritableBytes: most) { text in
      text.append(Self.statusLine(status))
      text.append("\r\nDate: ")
      text.append(date)
      // A copy must not be used before this node has said that it is still fresh.
      text.append(
        "\r\nCache-Control: no-cache\r\nVary: Accept\r\nX-Raft-Term: ", stamp.term.number)
      text.append("\r\nX-Raft-Index: ", stamp.index.number)
      text.append("\r\nX-Revision: ", stamp.revision.number)
      text.append("\r\nX-Node: ", stamp.node.number)
      if let entityTag {
        text.append("\r\nETag: \"", entityTag.number)
        text.append("\"")
      }
      writeSeldom(persistence, into: &text)
      switch content {
      case .json: text.append("\r\nContent-Type: application/json")
      case .bytes: text.append("\r\nContent-Type: application/octet-stream")
      case .text: text.append("\r\nContent-Type: text/plain; charset=utf-8")
      case .metrics: text.append("\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8")
      // A proxy that gathers answers would hold every line back.
      case .lines:
        text.append("\r\nX-Accel-Buffering: no\r\nContent-Type: application/x-ndjson")
      case .documents: text.append("\r\nX-Accel-Buffering: no\r\nContent-Type: application/json")
      case .events: text.append("\r\nX-Accel-Buffering: no\r\nContent-Type: text/event-stream")
      // Nothing on the page may come from elsewhere, and no other page may frame it.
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
      case .closing: break
      }
      text.append("\r\n\r\n")
    }
  }

  private func writeSeldom(_ persistence: Persistence, into text: inout OutputRawSpan) {
    if let seconds = ErrorMapping.retryAfter(status) {
      text.append("\r\nRetry-After: ", UInt64(seconds))
    }
    // RFC 9110, section 11.6.1: what the client may show. A browser asks for it by itself.
    if status == 401 { text.append("\r\nWWW-Authenticate: Basic realm=\"quoin\"") }
    if let allow {
      text.append("\r\nAllow: ")
      text.append(Array(allow.utf8))
    }
    if let (position, size) = snapshot {
      text.append("\r\nX-Accel-Buffering: no\r\nX-Snapshot-Term: ", position.term.number)
      text.append("\r\nX-Snapshot-Index: ", position.index.number)
      text.append("\r\nX-Snapshot-Size: ", size)
    }
    switch persistence {
    case .keepAlive: break
    case .keepAliveSpoken: text.append("\r\nConnection: keep-alive")
    case .close: text.append("\r\nConnection: close")
    }
  }

  private static func statusLine(_ status: Int) -> StaticString {
    switch status {
    case 200: "HTTP/1.1 200 OK"
    case 204: "HTTP/1.1 204 No Content"
    case 304: "HTTP/1.1 304 Not Modified"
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

  // Words first: text is some dozens of bytes, and each append looks at the space that is left.
  private mutating func append(_ text: UnsafeBufferPointer<UInt8>) {
    let bytes = UnsafeRawBufferPointer(text)
    var at = 0
    while at + 8 <= bytes.count {
      append(bytes.loadUnaligned(fromByteOffset: at, as: UInt64.self), as: UInt64.self)
      at += 8
    }
    while at < bytes.count {
      append(bytes[at])
      at += 1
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
