import Foundation
import Testing

/// Keys, values, leases and settings that contain a marker, so that a response can be searched for
/// them. The keys that requests name, such as `vault/known`, have it only in their values.
struct PlantedData: Sendable {
  /// Marks what only root may read.
  static let vault = "Zq7vault"
  /// Marks what the reader may read, and the writer may only write.
  static let shared = "Zq7shared"
  static let address = "192.0.2.50"

  /// The revision before the first planted key.
  let start: Int
  let vaultLease: Int
  let sharedLease: Int
  /// The leaders of the elections `vault` and `shared`.
  let vaultLeader: LockHandle
  let sharedLeader: LockHandle
  let session: String

  /// Replaces all keys.
  init(by root: V1Client) async throws {
    start = try await root.call("DELETE", "/v1/kv?all").revision.int + 1
    for lease in try await root.leases() { try? await root.revoke(lease) }
    func campaign(_ name: String, _ value: String) async throws -> LockHandle {
      let held = try await root.call(
        "POST", "/v1/elections/\(name)", ["value": value, "ttl": "1h"])
      let key = "\(name)/\(String(UInt(bitPattern: held.lease.int), radix: 16))"
      return LockHandle(name: name, key: key, token: held.token.int, lease: held.lease.int)
    }
    vaultLeader = try await campaign("vault", Self.vault)
    sharedLeader = try await campaign("shared", Self.shared)
    vaultLease = try await root.grant(ttl: 3600)
    sharedLease = try await root.grant(ttl: 3600)
    for (name, marker, lease) in [
      ("vault", Self.vault, vaultLease), ("shared", Self.shared, sharedLease),
    ] {
      try await root.put("\(name)/known", marker)
      _ = try await root.put("\(name)/\(marker)/key", marker, lease: lease)
    }
    try await root.put("single", Self.shared)
    // A lease is no more accessible than the least accessible of its keys.
    _ = try await root.put("shared/mixed", Self.shared, lease: vaultLease)
    session = try await root.call(
      "POST", "/v1/websessions", ["user": "ann", "value": Self.vault]
    ).id.text
  }

  /// Plants what is not a key, and creates the principals.
  static func prepare(_ cluster: TestCluster) async throws {
    let (root, prefix) = (cluster.client("root", on: cluster.nodes[0]), "vault/\(vault)/")
    let accounts =
      Set<Principal>.users.map { ($0.rawValue, $0.permissions) }
      + [(vault, [["prefix": prefix, "access": "read"]])]
    for (name, permissions) in accounts {
      try await root.call("POST", "/v1/roles", ["name": name])
      for body in permissions { try await root.call("POST", "/v1/roles/\(name)/permit", body) }
      let password = TestCluster.userPassword
      try await root.call(
        "POST", "/v1/users", ["name": name, "password": password, "roles": [name]])
      try await cluster.logIn(name, password)
    }
    // Each node's usage report then lists this user.
    for node in cluster.nodes { try await cluster.client(vault, on: node).call("GET", "/v1/auth") }
    try await root.call("PUT", "/v1/quotas?prefix=\(prefix)&keys=1")
    try await root.call(
      "POST", "/v1/addresses",
      [
        "address": address, "name": "web", "port": 80, "backend_prefix": prefix + "backends/",
        "check": "https://\(cluster.nodes[0].endpoint)/livez?token=\(vault)",
        "backend_check": "/\(vault)",
      ])
  }

  /// Everything that only root may change. With `includesKeys`, also all keys and leases.
  static func state(seenBy root: V1Client, includesKeys: Bool) async throws -> [JSON] {
    var state = [
      try await root.call("GET", "/v1/kv?start=vault/").items,
      try await root.call("GET", "/v1/users").users,
      try await root.call("GET", "/v1/roles").roles,
      try await root.call("GET", "/v1/quotas").quotas,
      try await root.call("GET", "/v1/cluster/epochs").epochs,
      try await root.call("GET", "/v1/status").oldest_revision,
    ]
    let addresses = try await root.call("GET", "/v1/addresses")
    state += addresses.addresses.list.map(\.definition)
    state += addresses.nodes.list.filter(\.drained.isTrue).map(\.node)
    state += try await root.call("GET", "/v1/cluster/members").members.list
      .flatMap { [$0.id, $0.standing, $0.client, $0.peer] }
    guard includesKeys else { return state }
    let keys = try await root.call("GET", "/v1/kv")
    return try await state + [keys.revision, keys.items] + root.leases().map(JSON.number)
  }
}

extension BufferedResponse {
  /// Whether a header or the body has `marker`, as text or at any offset of base64 data.
  func contains(_ marker: String) -> Bool {
    let encodings = (0..<3).map { offset in
      let aligned = Array(marker.utf8.dropFirst(offset))
      return Data(aligned.prefix(aligned.count / 3 * 3)).base64EncodedString()
    }
    let content = Data(body + headers.values.joined().utf8)
    return ([marker] + encodings).contains { content.range(of: Data($0.utf8)) != nil }
  }

  /// etcd's API denies a watch in a message of its stream.
  var isDenial: Bool {
    let message = (rejection?.message ?? "") + String(decoding: body.prefix(400), as: UTF8.self)
    return [401, 403].contains(status) || message.contains("etcdserver: permission denied")
      || message.contains("etcdserver: user name is empty")
  }
}
