internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// How a new machine gets what it needs to belong to an encrypted cluster.
enum JoinRoutes {
  static let all = [
    Route(
      .post, "/v1/cluster/join",
      """
      `{"secret":"…"}` redeems a single-use join token from `kvctl member token`; returns the node \
      ID and the cluster CA. TLS only
      """, for: .anonymous
    ) { request, _ throws(ClientError) in
      let secret = try secret(request.body)
      return .run { JoinAnswer(secret, for: request, on: $0) }
    }
  ]

  private static func secret(_ body: Bytes) throws(ClientError) -> String {
    var secret: String?
    do throws(JSONFault) {
      var scanner = JSONScanner(body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        guard name == "secret" else { throw .expected("secret", at: scanner.offset) }
        secret = try scanner.readString()
      }
      try scanner.finish()
    } catch {
      throw .badRequest("the token cannot be read: \(error)")
    }
    guard let secret else { throw .badRequest("the body must be {\"secret\":\"…\"}") }
    return secret
  }
}
