import BinaryCodec
import ClientProtocol
import Determinism
import JSONText
import KeyValueClient
import Testing

/// Makes every call that creates state, each with fields that are as large as it accepts. The seed
/// chooses their bytes. gRPC and `/v3` are two encodings of the same calls.
struct CallsAtLimits {
  private let cluster: Cluster
  private var random: SeededRandom
  /// The routes that were called, as the route table spells them.
  private(set) var called: Set<String> = []
  /// Zeros take six bytes each in JSON, quotation marks two, and 0xff is not UTF-8.
  private var fillBytes: [UInt8] = [0, 0x22, 0xff]

  init(_ cluster: Cluster, seed: UInt64) {
    self.cluster = cluster
    random = SeededRandom(seed: seed)
  }

  mutating func makeAll() throws {
    try keys()
    try coordination()
    try etcd()
    try usersAndRoles()
    try addresses()
    let prefix = String(repeating: "%FE", count: SizeLimits.keyBytes)
    try call("PUT /v1/quotas", query: "?prefix=\(prefix)&size=\(UInt64.max)&keys=\(UInt64.max)")
  }

  private mutating func keys() throws {
    try call("POST /v1/revision", body: #"{"revision":1000}"#)
    for _ in fillBytes { try call("PUT /v1/kv/{key}", key(), value()) }
    for odd in [".", "..", "a/../b", "a/add", "%", "\u{feff}", "\r\n"] {
      try call("PUT /v1/kv/{key}", Bytes(odd.utf8), Bytes(odd.utf8))
    }
    try call("POST /v1/kv/{key}/add", key(), body: #"{"by":\#(Int64.max)}"#)
    let puts = (0..<SizeLimits.transactionOperations).map { _ in
      #"{"put":{"key_b64":"\#(base64(key()))"}}"#
    }
    try call("POST /v1/txn", body: #"{"success":[\#(puts.joined(separator: ","))]}"#)
    let name = String(repeating: "i", count: 1024)
    try call("POST /v1/operations/{name}", Bytes(name.utf8), header: "Idempotency-Key: \(name)")
  }

  private mutating func coordination() throws {
    let lease = try #require(try call("POST /v1/leases", body: #"{"ttl":"1h"}"#)["lease"])
    try call("POST /v1/leases/{id}/renew", Bytes(lease.utf8))
    try call("POST /v1/leases/renew", body: #"{"leases":[\#(lease)]}"#)
    let small = #"{"ttl":"1h","value":"v"}"#
    let large = #"{"value_b64":"\#(base64(value()))"}"#
    try call("POST /v1/locks/{name}", bytes(1024), body: small)
    let election = bytes(1024)
    let token = try #require(try call("POST /v1/elections/{name}", election, body: small)["token"])
    try call("PUT /v1/elections/{name}", election, query: "?token=\(token)", body: large)
    // A slash in the user's name takes three bytes in a key.
    let user = #"{"ttl":"1h","user":"\#(String(repeating: "/", count: 1024))"}"#
    let session = try #require(try call("POST /v1/websessions", body: user)["id"])
    try call("PUT /v1/websessions/{id}", Bytes(session.utf8), body: large)
  }

  private mutating func etcd() throws {
    try call("POST /v3/lease/grant", body: #"{"ID":"-5","TTL":3600}"#)
    try call("POST /v3/lease/keepalive", body: #"{"ID":"-5"}"#)
    try call("POST /v3/kv/put", body: #"{"key":"\#(base64(key()))","value":"\#(base64(value()))"}"#)
    let put = #"{"key":"\#(base64(key()))","lease":"-5"}"#
    try call("POST /v3/kv/txn", body: #"{"success":[{"request_put":\#(put)}]}"#)
    // A slash and the lease's 16 digits complete the key.
    let (lock, election) = (bytes(SizeLimits.keyBytes - 17), bytes(SizeLimits.keyBytes - 17))
    try call("POST /v3/lock/lock", body: #"{"name":"\#(base64(lock))","lease":"-5"}"#)
    let won = try call(
      "POST /v3/election/campaign", body: #"{"name":"\#(base64(election))","lease":"-5"}"#)
    let leader = try #require(won["leader"])
    try call("POST /v3/election/proclaim", body: #"{"leader":\#(leader),"value":"AA=="}"#)
  }

  private mutating func usersAndRoles() throws {
    let (first, second) = (String(repeating: "a", count: 128), String(repeating: "b", count: 128))
    let (name, password) = (Bytes(first.utf8), String(repeating: "p", count: 1024))
    let range = { (start: String, end: String, low: Bytes) in
      #""\#(start)":"\#(base64(low + [0]))","\#(end)":"\#(base64(low + [1]))""#
    }
    try call("POST /v1/roles", body: #"{"name":"\#(first)"}"#)
    try call(
      "POST /v1/roles/{name}/permit", name,
      body: #"{\#(range("start_b64", "end_b64", key())),"access":"read"}"#)
    try call("POST /v1/users", body: #"{"name":"\#(first)"}"#)
    try call("POST /v1/users/{name}/password", name, body: #"{"password":"\#(password)"}"#)
    try call("POST /v1/users/{name}/grant", name, body: #"{"role":"\#(first)"}"#)
    try call("POST /v3/auth/role/add", body: #"{"name":"\#(second)"}"#)
    try call(
      "POST /v3/auth/role/grant",
      body: #"{"name":"\#(second)","perm":{\#(range("key", "range_end", key()))}}"#)
    for route in ["add", "changepw"] {
      try call(
        "POST /v3/auth/user/\(route)", body: #"{"name":"\#(second)","password":"\#(password)"}"#)
    }
    try call("POST /v3/auth/user/grant", body: #"{"user":"\#(second)","role":"\#(second)"}"#)
  }

  private mutating func addresses() throws {
    let (name, address) = (String(repeating: "s", count: 64), "2001:db8::50")
    // Restrict the address to nonexistent nodes, so that it is never assigned.
    let service = """
      {"address":"\(address)","name":"\(name)","hook":"\(name)","apart":"\(name)",\
      "interface":"\(name.prefix(15))","nodes":\(Array(100..<164)),\
      "check":"http://\(cluster.endpoint(1))/\(String(repeating: "h", count: 1023))"}
      """
    try call("POST /v1/addresses", body: service)
    try call("POST /v1/cluster/members/{id}/drain", Bytes("1".utf8))
    let padded = { [host = cluster.host] (port: Int) in
      let zeros = String(repeating: "0", count: 261 - host.count - 5)
      return "\(host):\(zeros)\(port)"
    }
    let (before, after) = (
      #""peer":"\#(padded(7398))","client":"\#(padded(7388))""#,
      #""peer":"\#(padded(7399))","client":"\#(padded(7389))""#
    )
    try call(
      "POST /v1/cluster/members", body: #"{"id":9,"disk":"d1f2e","learner":true,\#(before)}"#)
    try call("POST /v1/cluster/members/{id}/address", Bytes("9".utf8), body: "{\(after)}")
  }

  private mutating func bytes(_ count: Int) -> Bytes {
    let fill = fillBytes[Int(random.below(UInt64(fillBytes.count)))]
    let start = Bytes(String(random.next(), radix: 36).utf8)
    return start + Bytes(repeating: fill, count: count - start.count)
  }

  private mutating func key() -> Bytes { bytes(SizeLimits.keyBytes) }

  /// Returns a value of the maximum size. The fill bytes rotate, so every seed covers all of them.
  private mutating func value() -> Bytes {
    fillBytes.append(fillBytes.removeFirst())
    return Bytes(repeating: fillBytes[0], count: SizeLimits.valueBytes)
  }

  /// - Parameter name: Replaces the placeholder in the route.
  @discardableResult
  private mutating func call(
    _ route: String, _ name: Bytes = [], _ value: Bytes? = nil, query: String = "",
    body: String = "", header: String = "Accept: */*"
  ) throws -> JSONFields {
    called.insert(route)
    let escaped = name.map { ($0 < 16 ? "%0" : "%") + String($0, radix: 16) }.joined()
    let parts = route.split { $0 == "{" || $0 == "}" }
    let line = parts.count == 1 ? route : parts[0] + escaped + parts.dropFirst(2).joined()
    let content = value ?? Bytes(body.utf8)
    let connection = try RawConnection(cluster.endpoint(1), timeout: 60)
    try connection.send(
      "\(line)\(query) HTTP/1.1\r\nHost: localhost\r\n\(header)\r\n"
        + "Content-Length: \(content.count)\r\n\r\n")
    try connection.send(Array(content))
    let reply = try #require(try connection.reply())
    let (status, text) = (reply.status, reply.text)
    try #require((200...201).contains(status), "\(route): \(text.prefix(300))")
    return JSONFields(text)
  }
}

private func base64(_ bytes: Bytes) -> String {
  String(decoding: Base64.encoded(bytes), as: UTF8.self)
}
