import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

@testable import EtcdAPI
@testable import HTTPAPI

extension EndToEnd {
  /// Iterates over the route and method tables, so new entries are tested automatically.
  @Suite("Access control")
  struct AccessControlTests {
    private static let secrets = ["geheim-root", "geheim-ann", "geheim-eve"]

    @Test("leader and follower reject anonymous clients, revoked tokens and unauthorized users")
    func everyRoute() async throws {
      try await Cluster.use { cluster in
        let lease = try await enableAuthentication(cluster)
        let token = try await revokedToken(cluster)
        for node in try await leaderAndFollower(cluster) {
          for route in Routes.table {
            let call = RouteRequest(route, lease: lease)
            if Self.publicRoutes.contains(call.name) { continue }
            for credentials in [nil, "Bearer \(token)", "Bearer x"] {
              let status = try call.send(to: node, credentials)
              #expect(status == 401, "\(call.name) at \(node) as \(credentials ?? "nobody")")
            }
            let status = try call.send(to: node, "Basic " + Self.eve)
            let isOpen = Self.anyUserRoutes.contains(call.name)
            #expect((status == 403) != isOpen && status != 401, "\(call.name): \(status)")
            if !isOpen { #expect(status == 403, "\(call.name): \(status); it needs a sample") }
          }
          for path in RPCMethods.all.flatMap(\.gatewayPaths) where path != "/auth/authenticate" {
            let rejected = try etcd(path, nil, at: node)
            #expect(rejected.contains("etcdserver: user name is empty"), "\(path): \(rejected)")
            let ended = try etcd(path, token, at: node)
            #expect(ended.contains("etcdserver: invalid auth token"), "\(path): \(ended)")
          }
        }
        try await expectNoLeakedSecrets(cluster, token)
      }
    }

    @Test("an open watch ends when its user loses permission")
    func watches() async throws {
      try await Cluster.use { cluster in
        _ = try await enableAuthentication(cluster)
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

    // MARK: Cluster setup

    /// Base64 of `eve:geheim-eve`. This user has no role.
    private static let eve = "ZXZlOmdlaGVpbS1ldmU="

    private func client(of cluster: Cluster, _ user: String) -> KeyValueClient {
      KeyValueClient(
        ClientConfiguration(
          endpoints: cluster.endpoints, deadline: .seconds(10), replyTimeout: .seconds(10),
          credentials: .password(user: user, password: "geheim-\(user)")))
    }

    /// - Returns: The ID of a lease with an attached key.
    private func enableAuthentication(_ cluster: Cluster) async throws -> UInt64 {
      try await cluster.client.enableAuthentication(rootPassword: "geheim-root")
      let root = client(of: cluster, "root")
      for user in ["ann", "eve"] { try await root.addUser(user, password: "geheim-\(user)") }
      let lease = try await root.grantLease(.seconds(600)).id
      try await root.put("secret", "x", lease: lease)
      return lease.number
    }

    private func revokedToken(_ cluster: Cluster) async throws -> String {
      let token = try await cluster.client.signIn(user: "ann", password: "geheim-ann")
      try await client(of: cluster, "root").setPassword("geheim-ann", ofUser: "ann")
      return token
    }

    private func leaderAndFollower(_ cluster: Cluster) async throws -> [Endpoint] {
      let status = try await client(of: cluster, "root").status()
      let leader = try #require(status.leader?.number)
      return [cluster.endpoint(Int(leader)), cluster.endpoint(Int(leader % 3) + 1)]
    }

    private func etcd(_ path: String, _ token: String?, at node: Endpoint) throws -> String {
      let credentials = token.map { "Authorization: \($0)\r\n" } ?? ""
      let request =
        "POST /v3\(path) HTTP/1.1\r\nHost: localhost\r\n\(credentials)Content-Length: 2\r\n\r\n{}"
      let connection = try RawConnection(node)
      try connection.send(request)
      return try connection.reply()?.text ?? "closed"
    }

    /// Checks that no password or token appears in the metrics or in any file that the nodes wrote.
    private func expectNoLeakedSecrets(_ cluster: Cluster, _ token: String) async throws {
      let metrics = try RouteRequest("GET", "/metrics").reply(
        from: cluster.endpoint(1), "Basic " + Self.eve)
      let snapshot = try await client(of: cluster, "root").takeSnapshot()
      #expect(snapshot.bytes > 0)
      for secret in Self.secrets + [token] {
        #expect(metrics?.text.contains(secret) == false)
        let found = try await cluster.run("/usr/bin/grep", ["-rlaF", secret, cluster.scratch.path])
        // grep exits with status 1 if no file matches.
        #expect(found.code == 1, "\(secret) is in \(found.output)")
      }
    }

    // MARK: Routes by access level

    /// Routes that need no authentication.
    private static let publicRoutes: Set<String> = [
      "GET /v1/cluster/id",
      "GET /livez", "GET /readyz", "GET /livez/{check}", "GET /readyz/{check}", "GET /health",
      "GET /version", "POST /v1/login", "GET /", "GET /dashboard/{file}",
      "POST /v3/{key}",
      // The join token in the request authorizes it.
      "POST /v1/cluster/join",
    ]

    /// Routes that any authenticated user may call, because they reveal nothing about keys.
    private static let anyUserRoutes: Set<String> = [
      "GET /v1/cluster/epochs",
      "GET /metrics", "GET /health", "GET /v1/status",
      "GET /v1/cluster", "GET /v1/cluster/leader", "GET /v1/cluster/health",
      "GET /v1/cluster/limits", "GET /v1/cluster/members", "GET /v1/vip", "GET /v1/vip/history",
      "GET /v1/addresses", "GET /v1/moment", "GET /v1/auth", "GET /v1/users", "GET /v1/roles",
      "POST /v1/leases", "GET /v1/operations/{name}", "POST /v1/operations/{name}",
      "GET /openapi.json", "GET /v1/status/addresses", "GET /v1/status/checks",
      "GET /v1/quotas", "GET /v1/usage/clients", "POST /v1/auth/password",
    ]
  }
}

/// A valid sample request for a route.
private struct RouteRequest {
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

  /// Queries and bodies for routes that need more than an empty JSON object.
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
    "GET /v1/history": ("?key=x", ""), "POST /v1/users": ("", #"{"name":"z"}"#),
    "POST /v1/users/{name}/password": ("", #"{"password":"z"}"#),
    "POST /v1/users/{name}/grant": ("", #"{"role":"z"}"#),
    "POST /v1/users/{name}/revoke": ("", #"{"role":"z"}"#),
    "POST /v1/roles": ("", #"{"name":"z"}"#),
    "POST /v1/roles/{name}/permit": ("", #"{"all":true,"access":"read"}"#),
    "POST /v1/roles/{name}/forbid": ("", #"{"prefix":""}"#),
  ]

  func send(to node: Endpoint, _ credentials: String?) throws -> Int {
    try reply(from: node, credentials)?.status ?? 0
  }

  func reply(from node: Endpoint, _ credentials: String?) throws -> RawConnection.Reply? {
    let authorization = credentials.map { "Authorization: \($0)\r\n" } ?? ""
    let connection = try RawConnection(node)
    try connection.send(
      "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n\(authorization)"
        + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    return try connection.reply()
  }
}
