extension AccessProbe {
  /// - Parameter endpoint: a node's address, for the requests that need one.
  static func v1(_ data: PlantedData, endpoint: String, round: Int) -> [AccessProbe] {
    ProbedRange.all.flatMap { keys(in: $0, data) } + transactions(.v1, data, round: round)
      + leases(data)
      + coordination(data) + reports + administration(endpoint)
  }

  private static func keys(in range: ProbedRange, _ data: PlantedData) -> [AccessProbe] {
    let (query, readers, marker) = (range.query, range.readers, range.marker)
    let probes: [AccessProbe] = [
      .init("GET /v1/kv?\(query)", for: readers, reveals: marker),
      .init("GET /v1/kv?\(query)&consistency=stale", for: readers),
      .init(
        "GET /v1/watch?\(query)&prev&from_revision=\(data.start)", for: readers, reveals: marker),
    ]
    guard range.end == .singleKey else {
      return probes + [
        .init("GET /v1/kv?\(query)&count_only", for: readers),
        .init("DELETE /v1/kv?\(query)", for: range.writers),
        .init("DELETE /v1/kv?\(query)&prev", for: range.readersAndWriters),
      ]
    }
    let (key, both) = ("/v1/kv/" + range.start, range.readersAndWriters)
    return probes + [
      .init("GET \(key)", for: readers, reveals: marker),
      .init("GET \(key)?after=1&wait=1ms", for: readers, reveals: marker),
      .init("PUT \(key)", for: range.writers), .init("PUT \(key)?prev", for: both),
      // A failed condition returns the current value.
      .init("PUT \(key)", for: both, reveals: marker).with("If-None-Match", "*"),
      .init("DELETE \(key)", for: both, reveals: marker).with("If-Match", "1"),
      .init("DELETE \(key)", for: range.writers), .init("DELETE \(key)?prev", for: both),
      .init("POST \(key)/add", ["by": 1], for: both),
    ]
  }

  private static func leases(_ data: PlantedData) -> [AccessProbe] {
    func probes(_ lease: Int, _ marker: String, readers: Set<Principal>, writers: Set<Principal>)
      -> [AccessProbe]
    {
      let id = UInt(bitPattern: lease)
      return [
        .init("GET /v1/leases/\(id)", for: readers, reveals: marker),
        .init("GET /v1/leases/\(id)?ttl_only", for: .users),
        .init("PUT /v1/kv/own/leased?lease=\(id)", for: writers),
        .init("POST /v1/leases/\(id)/renew", for: writers),
        .init("POST /v1/leases/renew", ["leases": [1, id]], for: writers),
        .init("DELETE /v1/leases/\(id)", for: writers),
      ]
    }
    return probes(data.vaultLease, PlantedData.vault, readers: [], writers: [])
      + probes(data.sharedLease, PlantedData.shared, readers: [.reader], writers: [.writer]) + [
        .init("POST /v1/leases", ["ttl": "1h"], for: .users), .init("GET /v1/leases", for: []),
        .init("GET /v1/operations/a", for: .users), .init("POST /v1/operations/a", for: .users),
        .init("DELETE /v1/kv?all", for: []),
        .init("GET /v1/kv", for: [], reveals: PlantedData.vault),
        .init("GET /v1/kv?prefix=", for: [], reveals: PlantedData.vault),
      ]
  }

  private static func coordination(_ data: PlantedData) -> [AccessProbe] {
    var probes: [AccessProbe] = [
      .init("POST /v1/locks/own", ["ttl": "1h"], for: [.writer]),
      .init("POST /v1/websessions", ["user": "ann"], for: []),
      .init("POST /v1/websessions?prefix=own/", ["user": "ann"], for: [.writer]),
      .init("POST /v1/websessions?prefix=vault/", ["user": "ann"], for: []),
      .init("DELETE /v1/websessions?user=ann", for: []),
      .init("DELETE /v1/websessions?user=ann&prefix=vault/", for: []),
      .init("GET /v1/websessions/\(data.session)?prefix=vault/", for: []),
      .init("GET /v1/websessions/\(data.session)", for: [], reveals: PlantedData.vault),
      .init("PUT /v1/websessions/\(data.session)", ["value": ""], for: []),
      .init("DELETE /v1/websessions/\(data.session)", for: []),
    ]
    for (leader, marker, readers) in [
      (data.vaultLeader, PlantedData.vault, Set<Principal>.onlyRoot),
      (data.sharedLeader, PlantedData.shared, Set([Principal.reader])),
    ] {
      let (name, held) = (leader.name, "\(leader.name)?token=\(leader.token)")
      probes += [
        .init("GET /v1/locks/\(name)", for: readers),
        .init("GET /v1/elections/\(name)", for: readers, reveals: marker),
        .init("GET /v1/elections/\(name)/watch", for: readers, reveals: marker),
        .init("POST /v1/locks/\(name)", ["ttl": "1h"], for: []),
        .init("POST /v1/elections/\(name)", ["value": "", "ttl": "1h"], for: []),
        .init("PUT /v1/elections/\(held)", ["value": ""], for: []),
        .init("DELETE /v1/locks/\(held)", for: []),
        .init("DELETE /v1/elections/\(held)", for: []),
        .init("PUT /v1/kv/own/fenced", for: []).with("If-Lock", "\(name)@\(leader.token)"),
      ]
    }
    return probes
  }

  private static var reports: [AccessProbe] {
    let open = [
      "/", "/dashboard/page.js", "/version", "/health", "/livez?verbose",
      "/readyz?verbose", "/livez/serializable_read", "/readyz/leader?verbose", "/v1/cluster/id",
    ]
    let neutral = [
      "cluster", "cluster/leader", "cluster/health", "cluster/limits", "cluster/epochs",
      "cluster/members", "status", "status/checks", "vip", "vip/history", "auth",
      "moment?written=1",
    ]
    let filtered = [
      "/v1/addresses", "/v1/status/addresses", "/v1/users", "/v1/roles", "/v1/quotas",
      "/v1/usage/clients?limit=100", "/metrics",
    ]
    var probes = open.map { AccessProbe("GET \($0)", for: .anyone) }
    probes += neutral.map { .init("GET /v1/\($0)", for: .users) }
    // Root alone sees the marker in these.
    probes += filtered.map { .init("GET \($0)", for: .users, reveals: PlantedData.vault) }
    return probes + [
      .init("GET /openapi.json", for: .users),
      .init("GET /v1/cluster", for: .users).with("Accept", "text/event-stream"),
      .init("GET /v1/history", for: [.reader, .writer]),
      .init("GET /v1/history?prefix=vault/", for: [], reveals: PlantedData.vault),
      .init("GET /v1/history?key=vault/known", for: [], reveals: PlantedData.vault),
      .init("GET /v1/history?prefix=shared/", for: [.reader], reveals: PlantedData.shared),
      .init("GET /v1/usage", for: []),
      .init("GET /v1/usage?prefix=vault/", for: [], reveals: PlantedData.vault),
      .init("GET /v1/usage?prefix=shared/", for: [.reader], reveals: PlantedData.shared),
      .init("POST /v1/login", [:], for: nil), .init("POST /v1/auth/password", [:], for: nil),
      .init("POST /v1/cluster/join", ["secret": "wrong"], for: nil),
      .init("POST /v3/kv/range", ["key": "vault/known".base64], for: []),
    ]
  }

  private static func administration(_ endpoint: String) -> [AccessProbe] {
    let (address, member) = ("/v1/addresses/\(PlantedData.address)", "/v1/cluster/members/3")
    let endpoints = ["peer": endpoint, "client": endpoint]
    var requests: [(String, [String: Any]?)] = [
      ("POST /v1/compact", ["revision": 2]), ("POST /v1/revision", ["revision": 1_000_000]),
      ("POST /v1/cluster/leader/transfer", nil), ("POST /v1/cluster/upgrade", ["level": 1]),
      ("POST /v1/cluster/epochs/dismiss", ["epoch": 2, "epoch_id": 7]),
      (
        "POST /v1/cluster/members",
        ["id": 9, "peer": endpoint, "client": endpoint, "disk": "d1f2e"]
      ),
      ("DELETE \(member)", nil), ("POST \(member)/address", endpoints),
      ("GET /v1/cluster/settings", nil), ("POST /v1/cluster/ca", ["pem": "", "signature": ""]),
      ("POST /v1/snapshot", nil), ("GET /v1/snapshot", nil), ("POST /v1/vip/announce", nil),
      ("POST /v1/addresses", ["address": "192.0.2.51"]), ("DELETE \(address)", nil),
      ("DELETE /v1/addresses/web", nil), ("POST \(address)/move", ["to": 1]),
      ("POST /v1/users", ["name": "new"]), ("DELETE /v1/users/app", nil),
      ("POST /v1/users/app/password", ["password": "other-s3cret"]),
      ("POST /v1/users/writer/grant", ["role": "root"]),
      ("POST /v1/users/app/revoke", ["role": "app"]),
      ("POST /v1/roles", ["name": "new"]), ("DELETE /v1/roles/app", nil),
      ("POST /v1/roles/reader/permit", ["prefix": "vault/", "access": "read"]),
      ("POST /v1/roles/app/forbid", ["prefix": "app/"]),
      ("POST /v1/auth/enable", [:]), ("POST /v1/auth/disable", nil),
      ("POST /v1/auth/revoke-tokens", nil), ("POST /v1/users/app/revoke-tokens", nil),
      ("POST /v1/users/app/certificate", nil),
      ("PUT /v1/quotas?prefix=own/&keys=9", nil), ("DELETE /v1/quotas?prefix=own/", nil),
    ]
    for verb in ["promote", "demote", "drain", "undrain"] {
      requests.append(("POST \(member)/\(verb)", nil))
    }
    for verb in ["pin", "unpin", "force-pin", "force-unpin", "take", "release"] {
      requests.append(("POST \(address)/\(verb)", nil))
    }
    return requests.map { AccessProbe($0, $1, for: .onlyRoot) }
  }
}
