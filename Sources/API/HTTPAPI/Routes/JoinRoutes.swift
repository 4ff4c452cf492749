internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// How a new machine gets the cluster's CA and settings, and how the CA is rotated.
enum JoinRoutes {
  static let join = Route(
    .post, "/v1/cluster/join",
    """
    `{"secret":"…"}` redeems a single-use join token from `kvctl member token`; returns the node \
    ID and the cluster CA. TLS only
    """, for: .anonymous
  ) { request, _ throws(ClientError) in
    let secret = try strings(["secret"], in: request.body)[0]
    return .run { server in
      SecurityResponse(for: request, on: server) { security, finish in
        security.letIn(secret) { finish($0.map { given in { $0.write(given) } }) }
      }
    }
  }

  static let all = [
    join,
    Route(
      .get, "/v1/cluster/settings", "returns this node's settings that a joining node inherits",
      for: .root
    ) { _, server, response in
      response.json.beginObject()
      response.json.name("settings")
      response.json.beginArray()
      for (key, value) in server.sharedSettings {
        response.json.beginObject()
        response.json.member("key", key)
        response.json.member("value", value)
        response.json.endObject()
      }
      response.json.endArray()
      response.json.endObject()
    },
    Route(
      .post, "/v1/cluster/ca",
      """
      `{"pem":"…","signature":"…"}` carries out one step of `kvctl ca rotate` on this node. TLS \
      only
      """, for: .root
    ) { request, _ throws(ClientError) in
      let fields = try strings(["pem", "signature"], in: request.body)
      return .run { server in
        SecurityResponse(for: request, on: server) { security, finish in
          security.updateCA(fields[0], signature: fields[1]) { error in
            finish(error.map { .failure($0) } ?? .success { $0.writeDone() })
          }
        }
      }
    },
  ]

  /// The members of an object that has exactly these, in their order.
  private static func strings(_ names: [String], in body: Bytes) throws(ClientError) -> [String] {
    var found = [String?](repeating: nil, count: names.count)
    let form = "{" + names.map { "\"\($0)\":\"…\"" }.joined(separator: ",") + "}"
    do throws(JSONFault) {
      var scanner = JSONScanner(body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        guard let index = names.firstIndex(of: name) else {
          throw .expected(names[0], at: scanner.offset)
        }
        found[index] = try scanner.readString()
      }
      try scanner.finish()
    } catch {
      throw .badRequest("the body must be \(form): \(error)")
    }
    guard !found.contains(nil) else { throw .badRequest("the body must be \(form)") }
    return found.compactMap(\.self)
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ given: Enrollment) {
    beginObject()
    member("id", given.node)
    member("since", given.since)
    member("certificate", given.certificate)
    member("key", given.key)
    endObject()
  }

  fileprivate mutating func writeDone() {
    beginObject()
    member("done", true)
    endObject()
  }
}
