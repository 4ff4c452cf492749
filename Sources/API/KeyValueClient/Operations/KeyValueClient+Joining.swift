internal import ClientProtocol
internal import JSONText

/// What a machine is given that joins an encrypted cluster.
package struct JoinAnswer: Sendable {
  /// The number of the new node.
  package let node: UInt64
  /// The index of the membership that stands now.
  package let since: UInt64
  /// Of the cluster's authority, in PEM.
  package let certificate: String
  package let key: String
}

extension KeyValueClient {
  /// The settings that a joining node inherits, by their keys in node.yaml.
  package func sharedSettings() async throws(ClientError) -> [String: String] {
    var request = HTTPRequest(.get, "/v1/cluster/settings")
    request.takesTimeout = false
    return try await read(request) { scanner throws(JSONFault) in
      var settings: [String: String] = [:]
      try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
        guard name == "settings" else { return false }
        try scanner.beginArray()
        while try scanner.nextElement() {
          var fields: [String: String] = [:]
          try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
            guard name == "key" || name == "value" else { return false }
            fields[name] = try scanner.readString()
            return true
          }
          settings[try ReplyReader.required(fields["key"], "key")] = fields["value"]
        }
        return true
      }
      return settings
    }.0
  }

  /// Carries out one step of a CA rotation on the node that responds. A step may be repeated.
  package func updateCA(_ pem: String, signature: String) async throws(ClientError) {
    var request = HTTPRequest(post: "/v1/cluster/ca") { json in
      json.member("pem", pem)
      json.member("signature", signature)
    }
    request.takesTimeout = false
    try await send(request, ifUnknown: .sendAgain)
  }

  /// Uses up the token with this secret.
  package func join(secret: String) async throws(ClientError) -> JoinAnswer {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("secret", secret)
    writer.endObject()
    var request = HTTPRequest(.post, "/v1/cluster/join", body: writer.bytes[...])
    request.takesTimeout = false
    return try await perform(request, .write(ifUnknown: .fail)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        var (node, since): (UInt64?, UInt64?)
        var (certificate, key): (String?, String?)
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          switch name {
          case "id": node = try scanner.readUInt64()
          case "since": since = try scanner.readUInt64()
          case "certificate": certificate = try scanner.readString()
          case "key": key = try scanner.readString()
          default: return false
          }
          return true
        }
        return JoinAnswer(
          node: try ReplyReader.required(node, "id"),
          since: try ReplyReader.required(since, "since"),
          certificate: try ReplyReader.required(certificate, "certificate"),
          key: try ReplyReader.required(key, "key"))
      }
    }
  }
}
