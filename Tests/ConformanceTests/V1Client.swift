import Testing

/// HTTP requests of one user to one node, and the adapter for /v1.
struct V1Client: APIClient {
  let node: NodeConnectionPool
  var token: String?
  var usesHTTP2 = false

  func usingHTTP2(_ isOn: Bool) -> V1Client { V1Client(node: node, token: token, usesHTTP2: isOn) }

  func open(
    _ method: String, _ target: String, body: [UInt8] = [], headers: [String: String] = [:]
  ) async throws -> ClientExchange {
    var headers = headers
    // etcd's clients send the bare token.
    headers["authorization"] = token.map { target.hasPrefix("/v3/") ? $0 : "Bearer \($0)" }
    return try await node.open(method, target, body: body, headers: headers, usesHTTP2: usesHTTP2)
  }

  /// Throws a `ResponseError` for an error status.
  @discardableResult
  func send(
    _ method: String, _ target: String, body: [UInt8] = [], headers: [String: String] = [:]
  ) async throws -> BufferedResponse {
    let exchange = try await open(method, target, body: body, headers: headers)
    let reply = try await exchange.complete()
    await node.reuse(exchange)
    if let rejection = reply.rejection { throw rejection }
    if reply.status == 200 { APICoverage.record(method, target) }
    return reply
  }

  @discardableResult
  func call(
    _ method: String, _ target: String, _ body: [String: Any]? = nil,
    headers: [String: String] = [:]
  ) async throws -> JSON {
    try await send(method, target, body: body.map(JSON.encode) ?? [], headers: headers).json
  }

  /// Opens a streaming response of JSON lines or server-sent events.
  func stream(
    _ method: String, _ target: String, body: [UInt8] = [], headers: [String: String] = [:]
  ) async throws -> StreamingResponse<JSON> {
    let exchange = try await open(method, target, body: body, headers: headers)
    let head = try await exchange.wait { $0.status == 200 ? $0 : nil }
    #expect(head.headers["x-accel-buffering"] == "no", "\(method) \(target)")
    APICoverage.record(method, target)
    return StreamingResponse(exchange: exchange) { try await exchange.wait { $0.takeLine() } }
      .compactMap { line in
        let json = JSON(line.starts(with: "data:".utf8) ? line.dropFirst(5) : line[...])
        return json == .null ? nil : json
      }
  }

  private func find(_ target: String, orNil code: String = "not_found") async throws -> JSON? {
    do {
      return try await call("GET", target)
    } catch let error as ResponseError where error.status == 404 && error.code == code {
      return nil
    }
  }

  func put(_ key: String, _ value: String, lease: Int) async throws -> Int {
    let query = lease == 0 ? "" : "?lease=\(lease)"
    return try await send("PUT", "/v1/kv/\(key)\(query)", body: Array(value.utf8)).json.revision.int
  }

  func get(_ key: String, revision: Int) async throws -> KeyEntry? {
    let query = revision == 0 ? "" : "?revision=\(revision)"
    return try await find("/v1/kv/\(key)\(query)").map { KeyEntry($0, text: \.text) }
  }

  func list(_ prefix: String, limit: Int, descending: Bool) async throws -> KeyPage {
    let order = descending ? "descending" : "ascending"
    let page = try await call("GET", "/v1/kv?prefix=\(prefix)&limit=\(limit)&order=\(order)")
    let entries = page.items.list.map { KeyEntry($0, text: \.text) }
    return KeyPage(entries: entries, total: page.count.int, hasMore: page.more.isTrue)
  }

  func delete(_ key: String) async throws -> Int {
    try await call("DELETE", "/v1/kv/\(key)").deleted.int
  }

  func delete(prefix: String) async throws -> Int {
    try await call("DELETE", "/v1/kv?prefix=\(prefix)").deleted.int
  }

  func swap(_ keys: [String], at revision: Int, to value: String) async throws -> SwapResult {
    let compare: [String: Any] = ["key": keys[0], "mod_revision": revision]
    let puts = keys.map { ["put": ["key": $0, "value": value]] }
    let read = ["range": ["key": keys[0]]]
    let result = try await call(
      "POST", "/v1/txn", ["compare": [compare], "success": puts, "failure": [read]])
    if result.succeeded.isTrue { return .written(revision: result.revision.int) }
    return .conflict(KeyEntry(result.results[0].range.items[0], text: \.text))
  }

  func compact(_ revision: Int) async throws {
    try await call("POST", "/v1/compact", ["revision": revision])
  }

  func watch(_ prefix: String, from revision: Int) async throws -> StreamingResponse<[String]> {
    let query = revision == 0 ? "" : "&from_revision=\(revision)"
    let feed = try await stream("GET", "/v1/watch?prefix=\(prefix)\(query)")
    #expect(try await feed.next().watching.isTrue)
    return feed.compactMap { line in
      line.events.list.map {
        "\($0.type.text) \($0.key.text)=\($0.value.text)@\(line.revision.int)"
      }
    }
  }

  func grant(ttl: Int) async throws -> Int {
    try await call("POST", "/v1/leases", ["ttl": "\(ttl)s"]).lease.int
  }

  func renew(_ lease: Int) async throws -> Int {
    do {
      return try await call("POST", "/v1/leases/\(lease)/renew").ttl_ms.int / 1000
    } catch let error as ResponseError where error.code == "lease_not_found" {
      return 0
    }
  }

  func inspect(_ lease: Int, withKeys: Bool) async throws -> LeaseInfo? {
    try await find("/v1/leases/\(lease)\(withKeys ? "" : "?ttl_only")", orNil: "lease_not_found")
      .map { LeaseInfo(ttl: $0.ttl_ms.int / 1000, keys: $0.keys.list.map(\.key.text)) }
  }

  func leases() async throws -> [Int] {
    try await call("GET", "/v1/leases").leases.list.map(\.lease.int)
  }

  func revoke(_ lease: Int) async throws {
    try await call("DELETE", "/v1/leases/\(UInt(bitPattern: lease))")
  }

  func lock(_ name: String) async throws -> LockHandle {
    let held = try await call("POST", "/v1/locks/\(name)", ["ttl": "60s", "wait": "60s"])
    return LockHandle(name: held.name.text, token: held.token.int, lease: held.lease.int)
  }

  func unlock(_ holder: LockHandle) async throws {
    try await call("DELETE", "/v1/locks/\(holder.name)?token=\(holder.token)")
  }

  func campaign(_ name: String, _ value: String) async throws -> LockHandle {
    let held = try await call(
      "POST", "/v1/elections/\(name)", ["value": value, "ttl": "60s", "wait": "60s"])
    return LockHandle(name: held.name.text, token: held.token.int, lease: held.lease.int)
  }

  func proclaim(_ value: String, as holder: LockHandle) async throws {
    try await call("PUT", "/v1/elections/\(holder.name)?token=\(holder.token)", ["value": value])
  }

  func leader(_ name: String) async throws -> String? {
    try await find("/v1/elections/\(name)")?.value.text
  }

  func resign(_ holder: LockHandle) async throws {
    try await call("DELETE", "/v1/elections/\(holder.name)?token=\(holder.token)")
  }

  func observe(_ name: String) async throws -> StreamingResponse<String> {
    try await stream("GET", "/v1/elections/\(name)/watch")
      .compactMap { $0.token == .null ? nil : $0.value.text }
  }
}
