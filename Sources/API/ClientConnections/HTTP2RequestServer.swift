package import ClientServices

// The etcd API owns HTTP/2 connections. It passes requests other than gRPC calls to the HTTP API
// through these types.

/// The header fields of one request, in order and not yet validated.
package struct HTTP2Fields {
  private var text: [UInt8] = []
  private var ends: [(name: Int, value: Int)] = []

  package init() {}

  package mutating func append(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
    text.append(contentsOf: name)
    text.append(contentsOf: value)
    ends.append((text.count - value.count, text.count))
  }

  /// Keeps the buffers if they are small, because every gRPC call adds a few fields.
  package mutating func removeAll() {
    let isSmall = text.count <= 1024
    text.removeAll(keepingCapacity: isSmall)
    ends.removeAll(keepingCapacity: isSmall)
  }

  package var all: [(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>)] {
    var start = 0
    return ends.map { end in
      defer { start = end.value }
      return (text[start..<end.name], text[end.name..<end.value])
    }
  }
}

package protocol HTTP2RequestServer: AnyObject {
  /// Returns nil for a malformed request (RFC 9113, section 8.1.1). The handler must not respond
  /// before its `start`.
  func makeHandler(_ fields: HTTP2Fields, _ output: any HTTP2ResponseSink)
    -> (any HTTP2RequestHandler)?
}

/// One request and its response.
package protocol HTTP2RequestHandler: DrainableConnection {
  /// Whether the request may use a budget's reserve even if its user is over its fair share.
  var isUrgent: Bool { get }
  func start()
  func receive(_ part: UnsafeRawBufferPointer)
  func inputEnded()
  /// Called once per second.
  func tick()
  /// Called once, when the stream has closed for any reason.
  func stop()
}

/// Any of these calls may close the stream before it returns.
package protocol HTTP2ResponseSink: AnyObject {
  func send(head: [(name: String, value: String)], isLast: Bool)
  /// - Parameter onSent: Called once the bytes are written, unless the stream is reset before.
  func send(_ bytes: [UInt8], isLast: Bool, onSent: @escaping () -> Void)
  func reset(isMalformed: Bool)
  /// Whether the client is reading, and this stream's data only waits for its turn.
  var isBeingRead: Bool { get }
}
