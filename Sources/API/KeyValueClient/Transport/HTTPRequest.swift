package import BinaryCodec
internal import JSONText

/// An HTTP request to a node, with its body already encoded.
package struct HTTPRequest: Sendable {
  /// The HTTP methods that the API uses.
  package enum Method: String, Sendable {
    case get = "GET", put = "PUT", delete = "DELETE", post = "POST"
  }

  package var method: Method
  /// Path and query, percent-encoded.
  package var target: String
  package var headers: [(name: String, value: String)]
  package var body: Bytes
  /// Whether the route accepts the `timeout_ms` parameter. Routes that only read local state reject
  /// it.
  package var acceptsTimeoutParameter = true
  /// Extra time allowed for the reply to a blocking request, such as a wait for a lock.
  package var wait: Duration = .zero
  /// Whether one attempt may use the whole deadline instead of `replyTimeout`.
  var isSlow = false
  /// Whether the server's rejection ends the operation, even if it is marked as retryable.
  var isRejectionFinal = false

  package init(
    _ method: Method, _ target: String, headers: [(name: String, value: String)] = [],
    body: Bytes = []
  ) {
    self.method = method
    self.target = target
    self.headers = headers
    self.body = body
  }

  /// Creates a POST request whose body is a JSON object filled in by `writeMembers`.
  init(post target: String, _ writeMembers: (inout JSONWriter) -> Void) {
    var json = JSONWriter()
    json.beginObject()
    writeMembers(&json)
    json.endObject()
    self.init(.post, target, body: json.bytes[...])
  }
}
