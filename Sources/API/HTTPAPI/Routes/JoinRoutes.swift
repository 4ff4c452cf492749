internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes that give a joining node the cluster's CA and settings, and that rotate the CA.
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
      CAKeyTransferResponder(for: request, on: server) { security, finish in
        security.redeemJoinToken(secret) {
          finish($0.map { enrollment in { $0.write(enrollment) } })
        }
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
        CAKeyTransferResponder(for: request, on: server) { security, finish in
          security.updateCA(fields[0], signature: fields[1]) { error in
            finish(error.map { .failure($0) } ?? .success { $0.writeDone() })
          }
        }
      }
    },
  ]

  /// Parses an object with exactly the given string fields, and returns the values in the order of
  /// `names`.
  private static func strings(_ names: [String], in body: Bytes) throws(ClientError) -> [String] {
    var values = [String?](repeating: nil, count: names.count)
    let example = "{" + names.map { "\"\($0)\":\"…\"" }.joined(separator: ",") + "}"
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        guard let index = names.firstIndex(of: name) else {
          throw .expected(names[0], at: scanner.offset)
        }
        values[index] = try scanner.readString()
      }
      try scanner.finish()
    } catch {
      throw .badRequest("the body must be \(example): \(error)")
    }
    guard !values.contains(nil) else { throw .badRequest("the body must be \(example)") }
    return values.compactMap(\.self)
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ enrollment: NodeEnrollment) {
    beginObject()
    member("id", enrollment.node)
    member("since", enrollment.membershipIndex)
    member("certificate", enrollment.certificate)
    member("key", enrollment.key)
    endObject()
  }

  mutating func writeDone() {
    beginObject()
    member("done", true)
    endObject()
  }
}
