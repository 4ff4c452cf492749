import Testing

@testable import EtcdAPI

/// Scenarios specific to etcd's API.
extension APIScenario {
  func etcdMaintenance() async throws {
    let revision = try await etcd.put(prefix, "")
    _ = try await etcd.get(prefix)
    let status = try await etcd.call("/maintenance/status")
    #expect(status.header.member_id.int == node.id && status.version.text.hasPrefix("3."))
    #expect((1...3).contains(status.leader.int) && status.dbSize.int > 0)
    let scheme = target.isSecure ? "https" : "http"
    let members = try await etcd.call("/cluster/member/list").members.list
    #expect(members.map(\.clientURLs[0].text) == cluster.nodes.map { "\(scheme)://\($0.endpoint)" })
    #expect(try await etcd.call("/maintenance/alarm").header.member_id.int == node.id)
    #expect(try await rootEtcd.call("/maintenance/defragment") == .object([:]))
    #expect(try await rootEtcd.call("/maintenance/hash").hash != .null)
    #expect(try await rootEtcd.call("/maintenance/hashkv").hash_revision.int == revision)
    if target.isSecure { try await expectDenial { try await etcd.call("/maintenance/hash") } }
    let lease = try await etcd.grant(ttl: 60)
    #expect(try await etcd.call("/kv/lease/timetolive", ["ID": lease]).grantedTTL.int == 60)
    #expect(try await rootEtcd.call("/kv/lease/leases").leases.list.map(\.ID.int) == [lease])
    try await etcd.call("/kv/lease/revoke", ["ID": lease])
    #expect(try await etcd.inspect(lease, withKeys: false) == nil)
    let snapshot = try await rootEtcd.stream("/maintenance/snapshot", [[:]], halfCloses: true)
    #expect(try await snapshot.next().blob.text.hasPrefix("UVNOU"), "QSNP")
    while try await snapshot.next().remaining_bytes != .null {}
    snapshot.exchange.close()
    if target.isSecure { try await expectDenial { try await etcd.call("/maintenance/snapshot") } }

    guard target.api == .grpc else { return }
    let serving: [UInt8] = [0x08, 1]
    let anonymous = etcdAdapter(V1Client(node: node))
    #expect(try await anonymous.callGRPC("/grpc.health.v1.Health/Check", []) == serving)
    let health = try await node.openGRPC("/grpc.health.v1.Health/Watch", token: nil)
    health.send(message: [], isLast: true)
    #expect(try await health.wait { $0.takeMessage() } == serving)
    health.close()
    APICoverage.record(health.request)

    func stream(_ key: String) async throws -> [UInt8] {
      var request = ProtobufWriter()
      request.write(1, key)
      return try await etcd.callGRPC("/etcdserverpb.KV/RangeStream", request.bytes)
    }
    #expect(try await stream(prefix).contains(Array(prefix.utf8)))
    if target.isSecure { try await expectDenial { try await stream("secret/a") } }
  }

  /// The deliberately unimplemented methods, and the alternative that each one's error names.
  static let unimplemented = [
    "/cluster/member/add": "kvctl member add", "/cluster/member/update": "kvctl member address",
    "/maintenance/downgrade": "UPGRADING.md",
  ]

  func unimplementedMethods() async throws {
    for (path, advice) in Self.unimplemented {
      let error = try await #require(throws: ResponseError.self) { try await rootEtcd.call(path) }
      #expect(error.code == "12" && error.status == (etcd.usesGRPC ? 200 : 501))
      #expect(error.message.contains(advice))
      APICoverage.record(
        etcd.usesGRPC ? try #require(RPCMethods.byGatewayPath[path]).path : "/v3" + path)
    }
  }

  func deniedWatch() async throws {
    let creations = [prefix, "secret/", prefix].map { ["create_request": EtcdClient.range($0)] }
    let feed = try await etcd.stream("/watch", creations)
    defer { feed.exchange.close() }
    let (before, denied, after) = try await (feed.next(), feed.next(), feed.next())
    #expect([before, denied, after].map(\.canceled.isTrue) == [false, true, false])
    #expect(denied.cancel_reason.text.hasSuffix("etcdserver: permission denied"))
    try await etcd.put(prefix + "a", "1")
    let responses = try await [feed.next(), feed.next()]
    #expect(responses.map(\.watch_id.int).sorted() == [before.watch_id.int, after.watch_id.int])
    #expect(responses.map(\.events[0].kv.value.decoded) == ["1", "1"])
  }

  func etcdUsersAndRoles() async throws {
    let (root, named) = (rootEtcd, JSON.string(name))
    try await expectDenial { try await etcd.call("/auth/role/add", ["name": name]) }
    try await root.call("/auth/role/add", ["name": name])
    let permission = EtcdClient.range(prefix, ["permType": "READWRITE"])
    try await root.call("/auth/role/grant", ["name": name, "perm": permission])
    try await root.call("/auth/user/add", ["name": name, "options": ["no_password": true]])
    try await root.call("/auth/user/grant", ["user": name, "role": name])
    try await root.call("/auth/user/changepw", ["name": name, "password": "other-s3cret"])
    let login = try await etcdAdapter(V1Client(node: node))
      .call("/auth/authenticate", ["name": name, "password": "other-s3cret"])
    let other = etcdAdapter(V1Client(node: node, token: login.token.text))
    try await other.put(prefix + "a", "1")
    #expect(try await other.call("/auth/status").enabled.isTrue)
    #expect(try await other.call("/auth/user/get", ["name": name]).roles.list == [named])
    let granted = try await other.call("/auth/role/get", ["role": name]).perm[0]
    #expect(granted.permType.text == "READWRITE" && granted.key.decoded == prefix)
    #expect(try await root.call("/auth/user/list").users.list.contains(named))
    #expect(try await root.call("/auth/role/list").roles.list.contains(named))
    try await root.call("/auth/role/revoke", EtcdClient.range(prefix, ["role": name]))
    #expect(try await root.call("/auth/role/get", ["role": name]).perm == .null)
    try await expectRejection(etcd: "permission denied") { try await other.get(prefix + "a") }
    try await root.call("/auth/user/revoke", ["name": name, "role": name])
    #expect(try await root.call("/auth/user/get", ["name": name]).roles == .null)
    try await root.call("/auth/user/delete", ["name": name])
    try await root.call("/auth/role/delete", ["role": name])
    #expect(try await !root.call("/auth/user/list").users.list.contains(named))
    #expect(try await !root.call("/auth/role/list").roles.list.contains(named))
  }
}
