import Certificates
import Foundation
import NIOCore
import NIOPosix
import Testing

/// Scenarios specific to /v1.
extension APIScenario {
  func idempotency() async throws {
    let (add, once) = ("/v1/kv/\(prefix)n/add", ["Idempotency-Key": name])
    let first = try await http.call("POST", add, ["by": 5], headers: once)
    #expect(first.value.int == 5)
    #expect(try await http.call("POST", add, ["by": 5], headers: once) == first)
    try await expectRejection(v1: "operation_differs") {
      try await http.call("POST", add, ["by": 6], headers: once)
    }
    let outcome = try await http.call("GET", "/v1/operations/\(name)")
    #expect(outcome.outcome.text == "applied" && outcome.revision == first.revision)
    #expect(
      try await http.call("POST", "/v1/operations/\(name)-late").outcome.text == "not_applied")
    try await expectRejection(v1: "settled") {
      try await http.call("POST", add, ["by": 1], headers: ["Idempotency-Key": name + "-late"])
    }
    guard target.isSecure else { return }
    #expect(try await rootHTTP.call("GET", "/v1/operations/\(name)").outcome.text != "applied")
    #expect(try await rootHTTP.call("POST", add, ["by": 5], headers: once).value.int == 10)
    #expect(try await http.call("POST", add, ["by": 5], headers: once) == first)
  }

  func conditionsAndWaits() async throws {
    let (key, lock) = (prefix + "a", try await http.lock(cluster.uniqueLock()))
    let fence = ["If-Lock": "\(lock.name)@\(lock.token)"]
    let revision = try await http.call("PUT", "/v1/kv/\(key)", headers: fence).revision.int
    let renewed = try await http.call("POST", "/v1/leases/renew", ["leases": [lock.lease, 1]])
    #expect(renewed.ttl_ms == .array([.number(60_000), .number(0)]))
    try await http.unlock(lock)
    try await expectRejection(v1: "lock_lost") {
      try await http.call("PUT", "/v1/kv/\(key)", headers: fence)
    }
    try await expectRejection(v1: "compare_failed") {
      try await http.call("PUT", "/v1/kv/\(key)", headers: ["If-None-Match": "*"])
    }
    let abandoned = try await http.open("GET", "/v1/kv/\(key)x?after=\(revision)&wait=60s")
    defer { abandoned.close() }
    let waiting = try await http.open("GET", "/v1/kv/\(key)?after=\(revision)&wait=60s")
    defer { waiting.close() }
    let events = try await http.stream(
      "GET", "/v1/watch?key=\(key)", headers: ["Accept": "text/event-stream"])
    defer { events.exchange.close() }
    #expect(try await events.next().watching.isTrue)
    let changed = try await http.put(key, "changed")
    #expect(try await waiting.complete().json.value.text == "changed")
    #expect(try await events.next().revision.int == changed)
    #expect(try await http.send("GET", "/v1/kv/\(key)?raw").text == "changed")
    let history = try await http.call("GET", "/v1/history?key=\(key)&limit=1")
    #expect(history.changes[0].mod_revision.int == changed && history.more.isTrue)
    let older = try await http.call("GET", "/v1/history?key=\(key)&cursor=\(history.cursor.text)")
    #expect(older.changes[0].mod_revision.int == revision)
    let moment = try await http.call("GET", "/v1/moment?written=\(changed)")
    #expect(abs(Double(moment.time_ms.int) / 1000 - Date().timeIntervalSince1970) < 600)
  }

  func webSessions() async throws {
    let all = "/v1/websessions"
    let created = try await http.call("POST", all, ["user": name, "value": "1"])
    let (session, unchanged) = (
      "\(all)/\(created.id.text)", ["If-Match": "\(created.revision.int)"]
    )
    #expect(created.ttl_ms.int == 1_800_000)
    let updated = try await http.call("PUT", session, ["value": "2"], headers: unchanged)
    try await expectRejection(v1: "compare_failed") {
      try await http.call("PUT", session, ["value": "3"], headers: unchanged)
    }
    let read = try await http.call("GET", session)
    #expect(read.user.text == name && read.value.text == "2" && read.revision == updated.revision)
    #expect(try await http.call("DELETE", session).ended.int == 1)
    try await expectRejection(v1: "not_found") { try await http.call("GET", session) }
    for _ in 1...2 { try await http.call("POST", all, ["user": name]) }
    #expect(try await http.call("DELETE", "\(all)?user=\(name)").ended.int == 2)
  }

  func status() async throws {
    let anonymous = V1Client(node: node)
    let checks = ["leader", "data_corruption", "linearizable_read", "non_learner"]
    try await expectRejection(v1: "not_found") { try await anonymous.call("GET", "/readyz/other") }
    for probe in ["/livez", "/readyz", "/livez/serializable_read"] + checks.map({ "/readyz/" + $0 })
    {
      #expect(try await anonymous.send("GET", probe).text == "ok\n")
    }
    #expect(try await anonymous.call("GET", "/health").health.text == "true")
    #expect(try await anonymous.call("GET", "/version").etcdserver.text.hasPrefix("3."))
    #expect(try await http.call("GET", "/v1/status").node.id.int == node.id)
    #expect(try await http.call("GET", "/v1/cluster").nodes.list.map(\.id.int) == [1, 2, 3])
    let named = try await http.call("GET", "/v1/cluster/leader")
    #expect(
      cluster.nodes.contains { $0.id == named.leader.int && $0.endpoint == named.client.text })
    #expect(try await http.call("GET", "/v1/cluster/health").can_lose.int == 1)
    #expect(try await http.call("GET", "/v1/cluster/limits").key_bytes.int == 4096)
    #expect(try await http.call("GET", "/v1/auth").enabled == .flag(target.isSecure))
    let feed = try await http.stream("GET", "/v1/cluster", headers: ["Accept": "text/event-stream"])
    defer { feed.exchange.close() }
    #expect(try await feed.next().nodes.list.count == 3)
    #expect(try await http.call("GET", "/").service.text == "quoin")
    #expect(try await http.call("GET", "/openapi.json").openapi.text == "3.1.0")
    let page = try await http.send("GET", "/", headers: ["Accept": "text/html"])
    #expect(page.text.contains("dashboard/page.js"))
    let script = try await http.send("GET", "/dashboard/page.js")
    #expect(script.headers["content-type"]?.contains("javascript") == true && !script.body.isEmpty)
  }

  func maintenance() async throws {
    let taken = try await rootHTTP.call("POST", "/v1/snapshot")
    let file = try await rootHTTP.send(
      "GET", "/v1/snapshot?term=\(taken.term.int)&index=\(taken.index.int)")
    #expect(file.body.count == taken.bytes.int && !file.body.isEmpty)
    #expect(file.headers["x-accel-buffering"] == "no")
    let level = try await http.call("GET", "/v1/cluster").level.int
    #expect(
      try await rootHTTP.call("POST", "/v1/cluster/upgrade", ["level": level]).level.int == level)
    let floor = try await http.put(prefix, "") + 100
    try await rootHTTP.call("POST", "/v1/revision", ["revision": floor])
    #expect(try await http.put(prefix, "") > floor)
    guard target.isSecure else { return }
    for method in ["GET", "POST"] {
      try await expectDenial { try await http.call(method, "/v1/snapshot") }
    }
    let directory = CertificateDirectory(in: "\(cluster.directory)/cluster/n\(node.id)")
    let secret = try directory.makeToken(for: 9, at: node.endpoint, Date()).secretText
    let join = {
      try await V1Client(node: node).call("POST", "/v1/cluster/join", ["secret": secret])
    }
    let joined = try await join()
    #expect(joined.id.int == 9 && joined.certificate.text.contains("BEGIN CERTIFICATE"))
    try await expectRejection(v1: "bad_request", join)
    try await expectDenial { try await http.call("GET", "/v1/cluster/settings") }
    let settings = try await rootHTTP.call("GET", "/v1/cluster/settings").settings.list
    #expect(settings.contains { $0.key.text == "history.keep" && !$0.value.text.isEmpty })
    let ca = try #require(try directory.ca())
    func update(signedBy signer: CertificateAuthority) async throws -> JSON {
      let step = try CARotationStep(trusting: [CACertificate(ca)], by: signer)
      return try await rootHTTP.call(
        "POST", "/v1/cluster/ca", ["pem": step.text, "signature": step.signature])
    }
    #expect(try await update(signedBy: ca).done.isTrue)
    try await expectRejection(v1: "bad_request") { try await update(signedBy: .init(at: Date())) }
  }

  func epochs() async throws {
    let own = try await V1Client(node: node).call("GET", "/v1/cluster/id").cluster.text
    func dismiss(_ epoch: Int, id: Int, as client: V1Client) async throws -> JSON {
      try await client.call("POST", "/v1/cluster/epochs/dismiss", ["epoch": epoch, "epoch_id": id])
    }
    if target.isSecure { try await expectDenial { try await dismiss(2, id: 8, as: http) } }
    try await expectRejection(v1: "bad_request") { try await dismiss(1, id: 0, as: rootHTTP) }
    #expect(try await dismiss(2, id: 7, as: rootHTTP).done.isTrue)
    let report = try await http.call("GET", "/v1/cluster/epochs")
    #expect(report.cluster.text == own && report.members.list.count == 3)
    #expect(report.epochs.list.map { "\($0.epoch_id.int) \($0.state.text)" } == ["7 dismissed"])
  }

  /// No node has `addresses.networks`, so none ever holds the address.
  func addresses() async throws {
    #expect(try await http.call("GET", "/v1/vip").holds == .flag(false))
    #expect(try await http.call("GET", "/v1/vip/history").claims == .array([]))
    #expect(try await rootHTTP.call("POST", "/v1/vip/announce").mode.text == "none")
    let address = "192.0.2.50"
    try await rootHTTP.call("POST", "/v1/addresses", ["address": address, "name": name])
    let moved = try await rootHTTP.call("POST", "/v1/addresses/\(address)/move", ["to": node.id])
    #expect(moved.done.isTrue)
    for (action, drained) in [("drain", [otherFollower]), ("undrain", [])] {
      try await rootHTTP.call("POST", "/v1/cluster/members/\(otherFollower)/\(action)")
      let overview = try await http.call("GET", "/v1/addresses")
      #expect(overview.addresses.list.map(\.name.text) == [name])
      #expect(overview.nodes.list.filter(\.drained.isTrue).map(\.node.int) == drained)
    }
    #expect(try await rootHTTP.call("POST", "/v1/addresses/\(address)/unpin").done.isTrue)
    // These cannot succeed here: a pin needs a holder, and a forced one a node without a quorum.
    for action in ["pin", "force-pin", "force-unpin", "take", "release"] {
      let path = "/v1/addresses/\(address)/\(action)"
      try await expectRejection(v1: action == "pin" ? "compare_failed" : "bad_request") {
        try await rootHTTP.call("POST", path)
      }
      APICoverage.record("POST", path)
    }
    try await rootHTTP.call("DELETE", "/v1/addresses/\(address)")
    #expect(try await http.call("GET", "/v1/addresses").addresses == .array([]))
    #expect(try await http.call("GET", "/v1/status/addresses").stale == .flag(true))
    _ = try await http.call("GET", "/v1/status/checks")
  }

  /// Changes membership through the target's API, using /v1 for steps that etcd's API lacks.
  func members() async throws {
    // Revoking tokens would invalidate the shared credentials, so do it only without
    // authentication.
    if !target.isSecure { try await rootHTTP.call("POST", "/v1/auth/revoke-tokens") }
    let (path, id) = ("/v1/cluster/members", 100 + (Int(name.dropFirst(5)) ?? 0))
    // The new member never runs: its address is a listener that closes every connection.
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { $0.eventLoop.makeFailedFuture(ChannelError.ioOnClosedChannel) }
      .bind(host: "127.0.0.1", port: 0).get()
    defer { listener.close(promise: nil) }
    let port = try #require(listener.localAddress?.port)
    let (address, renamed) = ("127.0.0.1:\(port)", "localhost:\(port)")
    try await rootHTTP.call(
      "POST", path,
      ["id": id, "peer": address, "client": address, "disk": "d1f2e", "learner": true])
    try await expectMemberStatus("learner", of: id)
    let moved = try await rootHTTP.call(
      "POST", "\(path)/\(id)/address", ["peer": address, "client": renamed])
    #expect(moved.members.list.last?.client.text == renamed)
    try await expectMemberStatus("learner", of: id)
    if target.api == .v1 {
      try await rootHTTP.call("DELETE", "\(path)/\(id)")
    } else {
      #expect(try await etcd.call("/cluster/member/list").members[3].isLearner.isTrue)
      try await rootEtcd.call("/cluster/member/remove", ["ID": id])
    }
    try await expectMemberStatus(nil, of: id)
    try await rootHTTP.call("POST", "\(path)/\(otherFollower)/demote")
    try await expectMemberStatus("learner", of: otherFollower)
    if target.api == .v1 {
      try await rootHTTP.call("POST", "\(path)/\(otherFollower)/promote")
    } else {
      try await rootEtcd.call("/cluster/member/promote", ["ID": otherFollower])
    }
    try await expectMemberStatus("voter", of: otherFollower)
    if target.api == .v1 {
      let result = try await rootHTTP.call("POST", "/v1/cluster/leader/transfer", ["to": node.id])
      #expect(result.leader.int == node.id)
    } else {
      try await rootEtcd.call("/maintenance/transfer-leadership", ["targetID": node.id])
    }
    #expect(try await cluster.leadership().leader == node.id)
  }

  private func expectMemberStatus(_ status: String?, of id: Int) async throws {
    try await eventually("member \(id) is \(status ?? "removed")") {
      let view = try await http.call("GET", "/v1/cluster/members")
      return view.committed.isTrue && !view.joint.isTrue
        && view.members.list.first { $0.id.int == id }?.standing.text == status
    }
  }

  func usersAndRoles() async throws {
    let (user, role, root) = ("/v1/users/\(name)", "/v1/roles/\(name)", rootHTTP)
    func find(_ list: JSON) -> JSON? { list.list.first { $0.name.text == name } }
    try await expectDenial { try await http.call("POST", "/v1/roles", ["name": name]) }
    try await root.call("POST", "/v1/roles", ["name": name])
    try await root.call("POST", role + "/permit", ["prefix": prefix, "access": "read"])
    try await root.call("POST", "/v1/users", ["name": name])
    try await root.call("POST", user + "/grant", ["role": name])
    try await root.call("POST", user + "/password", ["password": "other-s3cret"])
    try await cluster.logIn(name, "other-s3cret")
    let other = cluster.client(name, on: node)
    #expect(try await other.get(prefix + "a") == nil)
    #expect(try await other.call("GET", "/v1/users").users.list.map(\.name.text) == [name])
    let permission = JSON.object(["prefix": .string(prefix), "access": .string("read")])
    #expect(try await find(root.call("GET", "/v1/roles").roles)?.permissions.list == [permission])
    let watch = try await other.watch(prefix, from: 0)
    defer { watch.exchange.close() }
    try await root.call("POST", role + "/forbid", ["prefix": prefix])
    #expect(try await watch.exchange.complete().json.error != .null)
    try await expectRejection(v1: "permission_denied") { try await other.get(prefix + "a") }
    #expect(try await root.call("POST", user + "/certificate").key.text.contains("PRIVATE KEY"))
    let change = ["old_password": "other-s3cret", "password": "third-s3cret", "overlap": "1h"]
    for _ in 0..<2 {
      try await other.call("POST", "/v1/auth/password", change, headers: ["Idempotency-Key": name])
    }
    try await other.call("GET", "/v1/users")
    try await root.call("POST", user + "/revoke-tokens")
    try await expectRejection(v1: "unauthenticated") { try await other.get(prefix + "a") }
    try await root.call("POST", user + "/revoke", ["role": name])
    #expect(try await find(root.call("GET", "/v1/users").users)?.roles == .array([]))
    try await root.call("DELETE", user)
    try await root.call("DELETE", role)
    #expect(try await find(root.call("GET", "/v1/users").users) == nil)
    #expect(try await find(root.call("GET", "/v1/roles").roles) == nil)
  }

  func disablingAuthentication() async throws {
    let anonymous = V1Client(node: node)
    if target.api == .v1 {
      try await rootHTTP.call("POST", "/v1/auth/disable")
      #expect(try await anonymous.call("GET", "/v1/auth").enabled == .flag(false))
      try await anonymous.call("POST", "/v1/auth/enable", [:])
    } else {
      try await rootEtcd.call("/auth/disable")
      #expect(try await !etcdAdapter(anonymous).call("/auth/status").enabled.isTrue)
      try await etcdAdapter(anonymous).call("/auth/enable")
    }
    try await expectRejection(v1: "unauthenticated", etcd: "user name is empty") {
      try await adapter(anonymous).get(prefix)
    }
  }

  func audit() async throws {
    let (key, secret) = (prefix + "audited", "secret/\(name)")
    let session = try await http.call("POST", "/v1/websessions", ["user": name]).id.text
    try await http.call("PUT", "/v1/websessions/\(session)", ["value": "value-s3cret"])
    _ = try? await V1Client(node: node).call("GET", "/v1/websessions/\(session)")
    try await client.put(key, "value-s3cret")
    try await expectDenial { try await client.get(secret) }
    let start = Int(Date().timeIntervalSince1970 * 1000)
    try await expectRejection(v1: "unauthenticated", etcd: "invalid user ID or password") {
      let (anonymous, wrong) = (V1Client(node: node), "wrong-s3cret")
      return target.api == .v1
        ? try await anonymous.call("POST", "/v1/login", ["user": "app", "password": wrong])
        : try await etcdAdapter(anonymous)
          .call("/auth/authenticate", ["name": "app", "password": wrong])
    }
    var (text, events) = ("", [JSON]())
    try await eventually("the failed login is audited: \(events.suffix(3))") {
      text = try String(contentsOfFile: cluster.auditFile, encoding: .utf8)
      events = text.utf8.split(separator: 10).suffix(50).map { JSON($0) }
      return events.contains {
        $0.time_ms.int >= start && $0.user.text == "app" && $0.outcome.text == "unauthenticated"
      }
    }
    for (key, outcome) in [(key, "done"), (secret, "permission_denied")] {
      let found = events.filter { $0.keys[0].text == key }
      #expect(found.map { "\($0.user.text) \($0.outcome.text)" } == ["app \(outcome)"])
    }
    let written = try await http.call("GET", "/v1/history?key=\(key)").changes[0]
    let line = events.first { $0.keys[0].text == key }
    #expect(written.user.text == "app" && line?.revision.int == written.mod_revision.int)
    #expect(events.allSatisfy { $0.user.text != "app" || $0.address.text.hasPrefix("127.") })
    for secret in ["s3cret", session, try #require(http.token), try #require(rootHTTP.token)] {
      let isLogged = text.contains(secret)
      #expect(!isLogged, "the audit log contains \(secret)")
    }
  }
}
