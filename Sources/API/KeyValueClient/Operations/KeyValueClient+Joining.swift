internal import ClientProtocol
internal import JSONText

/// The node ID and CA material issued to a host that joins a TLS cluster.
package struct JoinResponse: Sendable {
  /// The ID of the new node.
  package let node: UInt64
  /// The log index of the current membership configuration.
  package let membershipIndex: UInt64
  /// The cluster's CA certificate in PEM. `key` is its private key.
  package let certificate: String
  package let key: String
}

extension KeyValueClient {
  /// Returns the settings that a joining node inherits from the cluster, keyed by their names in
  /// node.yaml.
  package func sharedSettings() async throws(ClientError) -> [String: String] {
    var request = HTTPRequest(.get, "/v1/cluster/settings")
    request.acceptsTimeoutParameter = false
    return try await read(request) { scanner throws(JSONError) in
      var settings: [String: String] = [:]
      try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
        guard name == "settings" else { return false }
        try scanner.beginArray()
        while try scanner.nextElement() {
          var fields: [String: String] = [:]
          try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
            guard name == "key" || name == "value" else { return false }
            fields[name] = try scanner.readString()
            return true
          }
          settings[try JSONReplyParser.required(fields["key"], "key")] = fields["value"]
        }
        return true
      }
      return settings
    }.0
  }

  /// Performs one step of a CA certificate rotation on the responding node. Each step is
  /// idempotent.
  package func updateCA(_ pem: String, signature: String) async throws(ClientError) {
    var request = HTTPRequest(post: "/v1/cluster/ca") { json in
      json.member("pem", pem)
      json.member("signature", signature)
    }
    request.acceptsTimeoutParameter = false
    try await send(request, ifUnknown: .sendAgain)
  }

  /// Redeems the single-use join token with this secret.
  package func join(secret: String) async throws(ClientError) -> JoinResponse {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("secret", secret)
    writer.endObject()
    var request = HTTPRequest(.post, "/v1/cluster/join", body: writer.bytes[...])
    request.acceptsTimeoutParameter = false
    return try await perform(request, .write(ifUnknown: .fail)) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        var (node, membershipIndex): (UInt64?, UInt64?)
        var (certificate, key): (String?, String?)
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          switch name {
          case "id": node = try scanner.readUInt64()
          case "since": membershipIndex = try scanner.readUInt64()
          case "certificate": certificate = try scanner.readString()
          case "key": key = try scanner.readString()
          default: return false
          }
          return true
        }
        return JoinResponse(
          node: try JSONReplyParser.required(node, "id"),
          membershipIndex: try JSONReplyParser.required(membershipIndex, "since"),
          certificate: try JSONReplyParser.required(certificate, "certificate"),
          key: try JSONReplyParser.required(key, "key"))
      }
    }
  }
}
