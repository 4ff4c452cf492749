extension AccessProbe {
  static func etcd(_ data: PlantedData, round: Int) -> [AccessProbe] {
    ProbedRange.all.flatMap { etcdKeys(in: $0, data) } + transactions(.grpc, data, round: round)
      + etcdLeases(data) + etcdElections(data) + etcdAdministration
  }

  private static func etcdKeys(in range: ProbedRange, _ data: PlantedData) -> [AccessProbe] {
    func body(_ more: [String: Any] = [:]) -> [String: Any] { range.fields(.grpc, more) }
    let (readers, both, marker) = (range.readers, range.readersAndWriters, range.marker)
    let watch = body(["start_revision": data.start, "prev_kv": true])
    let probes: [AccessProbe] = [
      .init("KV/Range", body(), for: readers, reveals: marker),
      .init("KV/Range", body(["serializable": true, "count_only": true]), for: readers),
      // A sorted range is read from a view of the store, not by the replica.
      .init("KV/Range", body(["sort_target": "VALUE"]), for: readers, reveals: marker),
      .init("KV/RangeStream", body(), for: readers, reveals: marker),
      .init("Watch/Watch", ["create_request": watch], for: readers, reveals: marker),
      .init("KV/DeleteRange", body(), for: range.writers),
      .init("KV/DeleteRange", body(["prev_kv": true]), for: both),
      .init("KV/Txn", ["compare": [body(["target": "LEASE", "result": "LESS"])]], for: readers),
    ]
    guard range.end == .singleKey else { return probes }
    return probes + [
      .init("KV/Put", body(), for: range.writers),
      .init(
        "KV/Put", body(["prev_kv": true, "value": (marker ?? "").base64]), for: both,
        reveals: marker),
      .init("KV/Put", body(["ignore_value": true]), for: both),
      .init("KV/Put", body(["ignore_lease": true]), for: both),
      .init("Lock/Unlock", body(), for: range.writers),
    ]
  }

  private static func etcdLeases(_ data: PlantedData) -> [AccessProbe] {
    func probes(_ id: Int, _ marker: String, readers: Set<Principal>, writers: Set<Principal>)
      -> [AccessProbe]
    {
      [
        .init("Lease/LeaseTimeToLive", ["ID": id, "keys": true], for: readers, reveals: marker),
        .init("Lease/LeaseTimeToLive", ["ID": id], for: .users),
        .init("KV/Put", ["key": "own/leased".base64, "lease": id], for: writers),
        .init("Lease/LeaseKeepAlive", ["ID": id], for: writers),
        .init("Lease/LeaseRevoke", ["ID": id], for: writers),
      ]
    }
    return probes(data.vaultLease, PlantedData.vault, readers: [], writers: [])
      + probes(data.sharedLease, PlantedData.shared, readers: [.reader], writers: [.writer]) + [
        .init("Lease/LeaseGrant", ["TTL": 3600], for: .users), .init("Lease/LeaseLeases", for: []),
        .init("Lock/Lock", ["name": "own/a".base64, "lease": data.vaultLease], for: []),
        .init("Lock/Lock", ["name": "own/b".base64], for: [.writer]),
      ]
  }

  private static func etcdElections(_ data: PlantedData) -> [AccessProbe] {
    [
      (data.vaultLeader, PlantedData.vault, Set<Principal>.onlyRoot),
      (data.sharedLeader, PlantedData.shared, Set([Principal.reader])),
    ].flatMap { leader, marker, readers -> [AccessProbe] in
      let name = ["name": leader.name.base64]
      let key: [String: Any] = [
        "key": leader.key.base64, "rev": leader.token, "lease": leader.lease,
      ]
      return [
        .init("Election/Leader", name, for: readers, reveals: marker),
        .init("Election/Observe", name, for: readers, reveals: marker),
        .init("Lock/Lock", name, for: []), .init("Election/Campaign", name, for: []),
        .init("Election/Proclaim", ["leader": key], for: []),
        .init("Election/Resign", ["leader": key], for: []),
      ]
    }
  }

  private static var etcdAdministration: [AccessProbe] {
    let permission = EtcdClient.range("vault/", ["permType": "READ"])
    let requests: [(String, [String: Any])] = [
      ("KV/Compact", ["revision": 2]), ("Cluster/MemberAdd", [:]),
      ("Cluster/MemberUpdate", ["ID": 3]), ("Cluster/MemberRemove", ["ID": 3]),
      ("Cluster/MemberPromote", ["ID": 3]), ("Maintenance/Defragment", [:]),
      ("Maintenance/Hash", [:]), ("Maintenance/HashKV", [:]), ("Maintenance/Snapshot", [:]),
      ("Maintenance/MoveLeader", ["targetID": 3]), ("Maintenance/Downgrade", [:]),
      ("Auth/AuthEnable", [:]), ("Auth/AuthDisable", [:]), ("Auth/UserAdd", ["name": "new"]),
      ("Auth/UserGet", ["name": "app"]), ("Auth/UserDelete", ["name": "app"]),
      ("Auth/UserChangePassword", ["name": "app", "password": "other-s3cret"]),
      ("Auth/UserGrantRole", ["user": "writer", "role": "root"]),
      ("Auth/UserRevokeRole", ["name": "app", "role": "app"]),
      ("Auth/RoleAdd", ["name": "new"]), ("Auth/RoleDelete", ["role": "app"]),
      ("Auth/RoleGrantPermission", ["name": "reader", "perm": permission]),
      ("Auth/RoleRevokePermission", EtcdClient.range("app/", ["role": "app"])),
    ]
    return requests.map { AccessProbe($0, $1, for: .onlyRoot) } + [
      .init("Auth/UserList", for: [], reveals: PlantedData.vault),
      .init("Auth/RoleList", for: [], reveals: PlantedData.vault),
      .init("Auth/RoleGet", ["role": PlantedData.vault], for: [], reveals: PlantedData.vault),
      .init("Auth/RoleGet", ["role": "reader"], for: [.reader]),
      .init("Auth/AuthStatus", for: .users), .init("Auth/Authenticate", for: nil),
      .init("Cluster/MemberList", for: .users), .init("Maintenance/Status", for: .users),
      .init("Maintenance/Alarm", for: .users),
      .init("Maintenance/Alarm", ["action": "ACTIVATE", "alarm": "NOSPACE"], for: nil),
      .init("Health/Check", for: .anyone), .init("Health/Watch", for: .anyone),
    ]
  }
}
