import Testing

extension APIScenario {
  func quotas() async throws {
    let limited = "app/\(name)-limited/"
    try await rootHTTP.call("PUT", "/v1/quotas?prefix=\(limited)&keys=2&size=100000")
    try await rootHTTP.call("PUT", "/v1/quotas?prefix=secret/\(name)&keys=1")
    for key in ["a/1", "b", "b"] { try await client.put(limited + key, "value") }
    try await expectRejection(v1: "quota_exceeded", etcd: "or have the quota raised") {
      try await client.put(limited + "c", "value")
    }
    let visible = try await http.call("GET", "/v1/quotas").quotas.list
    #expect(visible.first { $0.prefix.text == limited }?.used_keys.int == 2)
    #expect(visible.contains { $0.prefix.text.hasPrefix("secret/") } == !target.isSecure)

    let usage = try await http.call("GET", "/v1/usage?prefix=\(limited)")
    #expect(usage.prefixes.list.map { $0.prefix.text } == [limited, limited + "a/"])
    #expect(usage.total.history_bytes.int == limited.utf8.count + "bvalue".utf8.count)
    let clients = try await http.call("GET", "/v1/usage/clients?limit=1000").clients.list
    #expect(clients.contains { $0.rejections.int > 0 })
    if target.isSecure {
      #expect(clients.map(\.user.text) == ["app"])
      for (method, path) in [("GET", "usage"), ("PUT", "quotas?prefix=app/&keys=1")] {
        let denial = await #expect(throws: ResponseError.self) {
          try await http.call(method, "/v1/" + path)
        }
        #expect(denial?.status == 403)
      }
    }

    #expect(try await client.delete(limited + "b") == 1)
    try await client.put(limited + "c", "value")
    for prefix in [limited, "secret/\(name)"] {
      try await rootHTTP.call("DELETE", "/v1/quotas?prefix=\(prefix)")
    }
    try await client.put(limited + "d", "value")
  }
}
