import ClientProtocol
import KeyValueClient
import RaftTypes
import Testing

@testable import EtcdAPI
@testable import HTTPAPI

extension EndToEnd {
  /// Walks the tables of all routes and calls, so that a new one is tried without being named here.
  @Suite("Where users must sign in")
  struct AccessTests {
    private static let secrets = ["geheim-root", "geheim-ann", "geheim-eve"]

    @Test("nobody, an ended token and a user without the right are refused, whoever is asked")
    func walk() async throws {
      try await Cluster.use { cluster in
        let lease = try await close(cluster)
        let token = try await endedToken(cluster)
        for node in try await leaderAndFollower(cluster) {
          for route in Routes.table {
            let call = Call(route, lease: lease)
            if Self.open.contains(call.name) { continue }
            for proof in [nil, "Bearer \(token)", "Bearer x"] {
              let status = try call.send(to: node, proof)
              #expect(status == 401, "\(call.name) at \(node) as \(proof ?? "nobody")")
            }
            let status = try call.send(to: node, "Basic " + Self.eve)
            let isOpen = Self.forUsers.contains(call.name)
            #expect((status == 403) != isOpen && status != 401, "\(call.name): \(status)")
            if !isOpen { #expect(status == 403, "\(call.name): \(status); it needs a sample") }
          }
          for place in Methods.all.flatMap(\.places) where place != "/auth/authenticate" {
            let refused = try etcd(place, nil, at: node)
            #expect(refused.contains("etcdserver: user name is empty"), "\(place): \(refused)")
            let ended = try etcd(place, token, at: node)
            #expect(ended.contains("etcdserver: invalid auth token"), "\(place): \(ended)")
          }
        }
        try await keepsSecrets(cluster, token)
      }
    }

    @Test("an open watch ends when its user may not have it any more")
    func watches() async throws {
      try await Cluster.use { cluster in
        _ = try await close(cluster)
        let root = client(of: cluster, "root")
        let eve = client(of: cluster, "eve")
        try await root.addRole("r")
        try await root.grantPermission(.read, on: .prefix("a"), toRole: "r")
        try await root.grantRole("r", toUser: "eve")
        let connection = try RawConnection(cluster.endpoint(1))
        try connection.send(
          "GET /v1/watch?prefix=a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic \(Self.eve)"
            + "\r\n\r\n")
        _ = try connection.readText { $0.contains("\r\n\r\n") }
        #expect(try await eve.get("a") == nil)
        try await root.removeRole("r")
        let rest = try connection.readText { $0.contains("permission_denied") }
        #expect(rest.contains("permission_denied"), "\(rest)")
        await #expect(throws: ClientError.self) { try await eve.get("a") }
      }
    }

    // MARK: The cluster

    /// `eve:geheim-eve`, who has no role.
    private static let eve = "ZXZlOmdlaGVpbS1ldmU="

    private func client(of cluster: Cluster, _ user: String) -> KeyValueClient {
      KeyValueClient(
        ClientConfiguration(
          endpoints: cluster.endpoints, deadline: .seconds(10), replyTimeout: .seconds(10),
          credentials: .password(user: user, password: "geheim-\(user)")))
    }

    /// - Returns: a lease that has a key.
    private func close(_ cluster: Cluster) async throws -> UInt64 {
      try await cluster.client.enableAuthentication(rootPassword: "geheim-root")
      let root = client(of: cluster, "root")
      for user in ["ann", "eve"] { try await root.addUser(user, password: "geheim-\(user)") }
      let lease = try await root.grantLease(.seconds(600)).id
      try await root.put("secret", "x", lease: lease)
      return lease.number
    }

    private func endedToken(_ cluster: Cluster) async throws -> String {
      let token = try await cluster.client.signIn(user: "ann", password: "geheim-ann")
      try await client(of: cluster, "root").setPassword("geheim-ann", ofUser: "ann")
      return token
    }

    private func leaderAndFollower(_ cluster: Cluster) async throws -> [Endpoint] {
      let status = try await client(of: cluster, "root").status()
      let leader = try #require(status.leader?.number)
      return [cluster.endpoint(Int(leader)), cluster.endpoint(Int(leader % 3) + 1)]
    }

    private func etcd(_ place: String, _ token: String?, at node: Endpoint) throws -> String {
      let proof = token.map { "Authorization: \($0)\r\n" } ?? ""
      let request =
        "POST /v3\(place) HTTP/1.1\r\nHost: localhost\r\n\(proof)Content-Length: 2\r\n\r\n{}"
      let connection = try RawConnection(node)
      try connection.send(request)
      return try connection.reply()?.text ?? "closed"
    }

    /// No password and no token stands in a log, a snapshot or anything else that the nodes left.
    private func keepsSecrets(_ cluster: Cluster, _ token: String) async throws {
      let metrics = try Call("GET", "/metrics").reply(
        from: cluster.endpoint(1), "Basic " + Self.eve)
      let snapshot = try await client(of: cluster, "root").takeSnapshot()
      #expect(snapshot.bytes > 0)
      for secret in Self.secrets + [token] {
        #expect(metrics?.text.contains(secret) == false)
        let found = try await cluster.run("/usr/bin/grep", ["-rlaF", secret, cluster.folder.path])
        // The processes of this test are none of the cluster's files.
        #expect(found.code == 1, "\(secret) is in \(found.output)")
      }
    }

    // MARK: Which are for whom

    /// Those that work before anybody has signed in.
    private static let open: Set<String> = [
      "GET /v1/cluster/id",
      "GET /livez", "GET /readyz", "GET /livez/{check}", "GET /readyz/{check}", "GET /health",
      "GET /version", "POST /v1/login", "GET /", "GET /dashboard/{file}",
      "POST /v3/{key}",
      // The token in it is the right.
      "POST /v1/cluster/join",
    ]

    /// Those that every user may have: they show nothing of the keys.
    private static let forUsers: Set<String> = [
      "GET /v1/cluster/epochs",
      "GET /metrics", "GET /health", "GET /v1/status",
      "GET /v1/cluster", "GET /v1/cluster/leader", "GET /v1/cluster/health",
      "GET /v1/cluster/limits", "GET /v1/cluster/members", "GET /v1/vip", "GET /v1/vip/history",
      "GET /v1/addresses", "GET /v1/moment", "GET /v1/auth", "GET /v1/users", "GET /v1/roles",
      "POST /v1/leases", "GET /v1/operations/{name}", "POST /v1/operations/{name}",
      "GET /openapi.json",
    ]
  }
}

/// A request that a route takes.
private struct Call {
  let name: String
  private let method: String
  private var target: String
  private var body = ""

  init(_ method: String, _ target: String) {
    (name, self.method, self.target) = ("\(method) \(target)", method, target)
  }

  init(_ route: Route, lease: UInt64) {
    self.init(route.method.name, "\(route.path)")
    let session = String(repeating: "a", count: 32)
    let names = [
      ("{key}", "x"), ("{name}", "x"), ("{address}", "10.9.9.9"), ("{file}", "page.js"),
      ("{id}", target.contains("leases") ? "\(lease)" : target.contains("web") ? session : "2"),
    ]
    for (name, value) in names { target = target.replacing(name, with: value) }
    let sample = Self.samples[name]
    target += sample?.query ?? ""
    body = (sample?.body ?? (method == "POST" ? "{}" : "")).replacing("LEASE", with: "\(lease)")
  }

  /// Of routes that need more than an empty document.
  private static let samples: [String: (query: String, body: String)] = [
    "PUT /v1/kv/{key}": ("", "v"), "POST /v1/kv/{key}/add": ("", #"{"by":1}"#),
    "DELETE /v1/kv": ("?prefix=a", ""), "GET /v1/watch": ("?prefix=a", ""),
    "POST /v1/txn": ("", #"{"success":[],"failure":[{"range":{"key":"a"}}]}"#),
    "POST /v1/compact": ("", #"{"revision":1}"#), "POST /v1/leases": ("", #"{"ttl":"10s"}"#),
    "POST /v1/revision": ("", #"{"revision":1}"#),
    "POST /v1/leases/renew": ("", #"{"leases":[LEASE]}"#),
    "POST /v1/locks/{name}": ("", #"{"ttl":"10s"}"#), "DELETE /v1/locks/{name}": ("?token=5", ""),
    "POST /v1/elections/{name}": ("", #"{"ttl":"10s","value":"a"}"#),
    "PUT /v1/elections/{name}": ("?token=5", #"{"value":"b"}"#),
    "DELETE /v1/elections/{name}": ("?token=5", ""),
    "PUT /v1/websessions/{id}": ("", #"{"value":"b"}"#),
    "DELETE /v1/websessions": ("?user=ann", ""),
    "POST /v1/cluster/members": ("", #"{"id":4,"peer":"a:1","client":"a:2","disk":"d1f2e"}"#),
    "POST /v1/cluster/members/{id}/address": ("", #"{"peer":"a:1","client":"a:2"}"#),
    "POST /v1/addresses": ("", #"{"address":"10.9.9.9"}"#),
    "POST /v1/addresses/{address}/move": ("", #"{"to":2}"#), "GET /v1/moment": ("?written=1", ""),
    "POST /v1/users": ("", #"{"name":"z"}"#),
    "POST /v1/users/{name}/password": ("", #"{"password":"z"}"#),
    "POST /v1/users/{name}/grant": ("", #"{"role":"z"}"#),
    "POST /v1/users/{name}/revoke": ("", #"{"role":"z"}"#),
    "POST /v1/roles": ("", #"{"name":"z"}"#),
    "POST /v1/roles/{name}/permit": ("", #"{"prefix":"","access":"read"}"#),
    "POST /v1/roles/{name}/forbid": ("", #"{"prefix":""}"#),
  ]

  func send(to node: Endpoint, _ proof: String?) throws -> Int {
    try reply(from: node, proof)?.status ?? 0
  }

  func reply(from node: Endpoint, _ proof: String?) throws -> RawConnection.Reply? {
    let authorization = proof.map { "Authorization: \($0)\r\n" } ?? ""
    let connection = try RawConnection(node)
    try connection.send(
      "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n\(authorization)"
        + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    return try connection.reply()
  }
}
