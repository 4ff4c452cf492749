internal import AdminJSON
public import ClientProtocol
internal import JSONText

extension KeyValueClient {
  /// Returns the responding node's view of the virtual IP. To query a specific node, configure the
  /// client with only that endpoint.
  public func addressReport() async throws(ClientError) -> VIPReport {
    try await addressDocument().0
  }

  /// Makes the responding node announce the virtual IP on its network segment again. A node that
  /// does not hold the VIP does nothing, which the returned report shows.
  @discardableResult
  public func announceAddress() async throws(ClientError) -> VIPReport {
    // A repeated announcement is harmless.
    let request = HTTPRequest(.post, "/v1/vip/announce")
    return try await perform(request, .write(ifUnknown: .sendAgain)) {
      reply throws(ReplyDecodingError) in
      try Self.address(reply)
    }
  }

  /// Returns the VIP report together with the raw JSON response.
  package func addressDocument() async throws(ClientError) -> (VIPReport, [UInt8]) {
    try await perform(HTTPRequest(.get, "/v1/vip"), .read) { reply throws(ReplyDecodingError) in
      (try Self.address(reply), reply.body)
    }
  }

  /// Returns the history of claims (takeovers of the virtual IP) that the responding node has
  /// applied, together with the raw JSON response.
  package func addressHistory() async throws(ClientError) -> ([VIPClaimHistory.Entry], [UInt8]) {
    let request = HTTPRequest(.get, "/v1/vip/history")
    return try await perform(request, .read) { reply throws(ReplyDecodingError) in
      let claims = try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.addressClaims(&scanner)
      }
      return (claims, reply.body)
    }
  }

  private static func address(_ reply: HTTPReply) throws(ReplyDecodingError) -> VIPReport {
    try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
      try VIPReport.readJSON(from: &scanner)
    }
  }
}
