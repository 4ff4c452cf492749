internal import BinaryCodec
public import ClientProtocol
internal import JSONText

extension KeyValueClient {
  /// Gets a token for a password: `ClientCredentials.token`. It ends after some hours, and when the
  /// user gets another password or other rights.
  public func signIn(user: String, password: String) async throws(ClientError) -> String {
    var json = JSONWriter()
    json.beginObject()
    json.member("user", user)
    json.member("password", password)
    json.endObject()
    let request = HTTPRequest(.post, "/v1/login", body: json.bytes[...])
    return try await perform(request, .read) { reply throws(ReplyFault) in
      var token = ""
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          guard name == "token" else { return false }
          token = try scanner.readString()
          return true
        }
      }
      return token
    }
  }

  /// The document of `GET /v1/auth`, `/v1/users` or `/v1/roles`.
  package func rightsDocument(_ path: String) async throws(ClientError) -> [UInt8] {
    try await perform(HTTPRequest(.get, path), .read) { $0.body }
  }

  /// Changes who may do what.
  /// - Parameter document: the request's body, as docs/API.md has it.
  package func changeRights(
    _ method: HTTPRequest.Method, _ path: String, _ document: [UInt8] = []
  ) async throws(ClientError) {
    let request = HTTPRequest(method, path, body: document[...])
    try await perform(request, .write(ifUnknown: .fail)) { _ in }
  }

  /// Whether the node wants to know who asks, and serves those who can say it.
  package func isClosedAndReady() async -> Bool {
    do throws(ClientError) {
      _ = try await rightsDocument("/v1/auth")
      return false
    } catch {
      guard error.code == .unauthenticated else { return false }
    }
    var probe = HTTPRequest(.get, "/readyz")
    probe.takesTimeout = false
    return (try? await perform(probe, .read) { _ in }) != nil
  }

  /// `name` as a segment of a path.
  package static func segment(_ name: String) -> String {
    RequestTarget.percentEncoded(Array(name.utf8)[...])
  }
}
