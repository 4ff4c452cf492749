import JSONText
import Testing

@testable import EtcdAPI

/// The adapter for etcd's API. Methods are named by their gateway paths, and messages are JSON.
struct EtcdClient: APIClient {
  let http: V1Client
  let usesGRPC: Bool

  @discardableResult
  func call(_ path: String, _ request: [String: Any] = [:]) async throws -> JSON {
    guard usesGRPC else {
      let response = try await http.call("POST", "/v3" + path, request)
      APICoverage.record("/v3" + path)
      return response
    }
    let method = try #require(RPCMethods.byGatewayPath[path])
    let response = try await callGRPC(method.path, Self.encode(request, as: method.request))
    return try Self.decode(response, as: method.response)
  }

  func callGRPC(_ path: String, _ message: [UInt8]) async throws -> [UInt8] {
    let exchange = try await http.node.openGRPC(path, token: http.token)
    exchange.send(message: message, isLast: true)
    var reply = try await exchange.complete()
    if let rejection = reply.rejection { throw rejection }
    let response = reply.takeMessage()
    #expect(reply.headers["grpc-status"] == "0" && reply.body.isEmpty)
    APICoverage.record(path)
    return try #require(response)
  }

  /// - Parameter halfCloses: Whether to end the request stream, as gRPC clients do for
  ///   server-streaming methods.
  func stream(
    _ path: String, _ requests: [[String: Any]], halfCloses: Bool = false
  ) async throws -> StreamingResponse<JSON> {
    guard usesGRPC else {
      let feed = try await http.stream("POST", "/v3" + path, body: requests.flatMap(JSON.encode))
      APICoverage.record("/v3" + path)
      return feed.compactMap { $0.result }
    }
    let method = try #require(RPCMethods.byGatewayPath[path])
    let exchange = try await http.node.openGRPC(method.path, token: http.token)
    for request in requests {
      exchange.send(message: try Self.encode(request, as: method.request), isLast: halfCloses)
    }
    return StreamingResponse(exchange: exchange) {
      let message = try await exchange.wait { $0.takeMessage() }
      APICoverage.record(method.path)
      return try Self.decode(message, as: method.response)
    }
  }

  static func encode(_ request: [String: Any], as form: ProtobufMessageSchema) throws -> [UInt8] {
    try encode(json: JSON.encode(request), as: form)
  }

  static func encode(json: [UInt8], as form: ProtobufMessageSchema) throws -> [UInt8] {
    var scanner = JSONScanner(json[...])
    return try form.message(from: &scanner)
  }

  private static func decode(_ message: [UInt8], as form: ProtobufMessageSchema) throws -> JSON {
    var transcoder = ProtobufJSONTranscoder(ProtobufWriter(encoded: message), form)
    return JSON(try transcoder.next(limit: .max))
  }

  /// - Parameter prefix: ends with a slash, whose successor is "0".
  static func range(_ prefix: String, _ fields: [String: Any] = [:]) -> [String: Any] {
    fields.merging(["key": prefix.base64, "range_end": (prefix.dropLast() + "0").base64]) { $1 }
  }

  func put(_ key: String, _ value: String, lease: Int) async throws -> Int {
    try await call("/kv/put", ["key": key.base64, "value": value.base64, "lease": lease])
      .header.revision.int
  }

  func get(_ key: String, revision: Int) async throws -> KeyEntry? {
    try await call("/kv/range", ["key": key.base64, "revision": revision])
      .kvs.list.first.map { KeyEntry($0, text: \.decoded) }
  }

  func list(_ prefix: String, limit: Int, descending: Bool) async throws -> KeyPage {
    let order = descending ? "DESCEND" : "ASCEND"
    let page = try await call(
      "/kv/range", Self.range(prefix, ["limit": limit, "sort_order": order]))
    let entries = page.kvs.list.map { KeyEntry($0, text: \.decoded) }
    return KeyPage(entries: entries, total: page.count.int, hasMore: page.more.isTrue)
  }

  func delete(_ key: String) async throws -> Int {
    try await call("/kv/deleterange", ["key": key.base64]).deleted.int
  }

  func delete(prefix: String) async throws -> Int {
    try await call("/kv/deleterange", Self.range(prefix)).deleted.int
  }

  func swap(_ keys: [String], at revision: Int, to value: String) async throws -> SwapResult {
    let compare: [String: Any] = ["key": keys[0].base64, "target": "MOD", "mod_revision": revision]
    let puts = keys.map { ["request_put": ["key": $0.base64, "value": value.base64]] }
    let read = ["request_range": ["key": keys[0].base64]]
    let result = try await call(
      "/kv/txn", ["compare": [compare], "success": puts, "failure": [read]])
    if result.succeeded.isTrue { return .written(revision: result.header.revision.int) }
    return .conflict(KeyEntry(result.responses[0].response_range.kvs[0], text: \.decoded))
  }

  func compact(_ revision: Int) async throws {
    try await call("/kv/compaction", ["revision": revision])
  }

  func watch(_ prefix: String, from revision: Int) async throws -> StreamingResponse<[String]> {
    let feed = try await stream(
      "/watch", [["create_request": Self.range(prefix, ["start_revision": revision])]])
    let first = try await feed.next()
    #expect(first.created.isTrue)
    guard !first.canceled.isTrue else {
      feed.exchange.close()
      throw ResponseError(status: 200, code: "canceled", message: first.cancel_reason.text)
    }
    return feed.compactMap { response in
      response.events.list.map { event in
        let (type, entry) = (event.type.text == "DELETE" ? "delete" : "put", event.kv)
        return "\(type) \(entry.key.decoded)=\(entry.value.decoded)@\(entry.mod_revision.int)"
      }
    }
  }

  func grant(ttl: Int) async throws -> Int { try await call("/lease/grant", ["TTL": ttl]).ID.int }

  func renew(_ lease: Int) async throws -> Int {
    let feed = try await stream("/lease/keepalive", [["ID": lease]])
    defer { feed.exchange.close() }
    let response = try await feed.next()
    #expect(response.ID.int == lease)
    return response.TTL.int
  }

  func inspect(_ lease: Int, withKeys: Bool) async throws -> LeaseInfo? {
    let found = try await call("/lease/timetolive", ["ID": lease, "keys": withKeys])
    guard found.TTL.int != -1 else { return nil }
    return LeaseInfo(ttl: found.grantedTTL.int, keys: found.keys.list.map(\.decoded))
  }

  func leases() async throws -> [Int] { try await call("/lease/leases").leases.list.map(\.ID.int) }

  func revoke(_ lease: Int) async throws { try await call("/lease/revoke", ["ID": lease]) }

  func lock(_ name: String) async throws -> LockHandle {
    let lease = try await grant(ttl: 60)
    let key = try await call("/lock/lock", ["name": name.base64, "lease": lease]).key.decoded
    #expect(key == "\(name)/\(String(lease, radix: 16))")
    return LockHandle(name: name, key: key, token: try await get(key)?.created ?? 0, lease: lease)
  }

  func unlock(_ holder: LockHandle) async throws {
    try await call("/lock/unlock", ["key": holder.key.base64])
  }

  func campaign(_ name: String, _ value: String) async throws -> LockHandle {
    let lease = try await grant(ttl: 60)
    let won = try await call(
      "/election/campaign", ["name": name.base64, "lease": lease, "value": value.base64]
    ).leader
    return LockHandle(
      name: won.name.decoded, key: won.key.decoded, token: won.rev.int, lease: won.lease.int)
  }

  func proclaim(_ value: String, as holder: LockHandle) async throws {
    try await call("/election/proclaim", ["leader": leaderKey(holder), "value": value.base64])
  }

  func leader(_ name: String) async throws -> String? {
    do {
      return try await call("/election/leader", ["name": name.base64]).kv.value.decoded
    } catch let error as ResponseError where error.message == "election: no leader" {
      return nil
    }
  }

  func resign(_ holder: LockHandle) async throws {
    try await call("/election/resign", ["leader": leaderKey(holder)])
  }

  func observe(_ name: String) async throws -> StreamingResponse<String> {
    try await stream("/election/observe", [["name": name.base64]], halfCloses: true)
      .compactMap { $0.kv.value.decoded }
  }

  private func leaderKey(_ held: LockHandle) -> [String: Any] {
    ["name": held.name.base64, "key": held.key.base64, "rev": held.token, "lease": held.lease]
  }
}
