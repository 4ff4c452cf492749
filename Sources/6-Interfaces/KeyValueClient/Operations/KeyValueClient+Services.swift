internal import BinaryCodec
internal import ClientProtocol

extension KeyValueClient {
  /// The document of `GET /v1/addresses`.
  package func servicesDocument() async throws(ClientError) -> [UInt8] {
    try await perform(HTTPRequest(.get, "/v1/addresses"), .read) { $0.body }
  }

  /// Changes the table of service addresses. Done twice it is as if done once.
  /// - Parameter document: the request's body, as docs/API.md has it.
  package func changeServices(
    _ method: HTTPRequest.Method, _ path: String, _ document: [UInt8] = []
  ) async throws(ClientError) {
    let request = HTTPRequest(method, path, body: document[...])
    try await perform(request, .write(ifUnknown: .sendAgain)) { _ in }
  }
}
