import TestTraits
import Testing

/// The client APIs, tested from outside. The tests run in this order, and coverage comes last.
@Suite("Conformance of the client APIs", .serialized, .realTime, SharedClustersTrait())
struct ConformanceTests {
  @Test("a key is written, read at any revision and deleted", arguments: APITarget.all)
  func keys(target: APITarget) async throws { try await target.run { try await $0.keys() } }

  @Test("ranges are ordered, limited and deleted", arguments: APITarget.all)
  func ranges(target: APITarget) async throws { try await target.run { try await $0.ranges() } }

  @Test("a transaction runs one branch in one revision", arguments: APITarget.all)
  func transactions(target: APITarget) async throws {
    try await target.run { try await $0.transactions() }
  }

  @Test("a watch delivers live and past events in order", arguments: APITarget.all)
  func watches(target: APITarget) async throws { try await target.run { try await $0.watches() } }

  @Test("a lease is renewed, and revoking it deletes its keys", arguments: APITarget.all)
  func leases(target: APITarget) async throws { try await target.run { try await $0.leases() } }

  @Test("a lock passes to the next waiter that is still connected", arguments: APITarget.all)
  func locks(target: APITarget) async throws { try await target.run { try await $0.locks() } }

  @Test("an election has one leader, whom observers see", arguments: APITarget.all)
  func elections(target: APITarget) async throws {
    try await target.run { try await $0.elections() }
  }

  @Test("a user can do what their permissions allow, and no more", arguments: APITarget.secure)
  func permissions(target: APITarget) async throws {
    try await target.run { try await $0.permissions() }
  }

  @Test("an idempotency key applies a write once for each user", arguments: APITarget.v1)
  func idempotency(target: APITarget) async throws {
    try await target.run { try await $0.idempotency() }
  }

  @Test(
    "conditions, fencing tokens, blocking reads and server-sent events work",
    arguments: APITarget.v1)
  func conditionsAndWaits(target: APITarget) async throws {
    try await target.run { try await $0.conditionsAndWaits() }
  }

  @Test("a web session is created, updated and ended", arguments: APITarget.v1)
  func webSessions(target: APITarget) async throws {
    try await target.run { try await $0.webSessions() }
  }

  @Test("health, status and the dashboard describe the cluster", arguments: APITarget.v1)
  func status(target: APITarget) async throws { try await target.run { try await $0.status() } }

  @Test("root takes snapshots, raises revisions and admits nodes", arguments: APITarget.v1)
  func maintenance(target: APITarget) async throws {
    try await target.run { try await $0.maintenance() }
  }

  @Test("a quota rejects writes, and usage names the prefix and the user", arguments: APITarget.all)
  func quotas(target: APITarget) async throws { try await target.run { try await $0.quotas() } }

  @Test("only root dismisses a recovery epoch", arguments: APITarget.v1)
  func epochs(target: APITarget) async throws { try await target.run { try await $0.epochs() } }

  @Test("a service address is defined, moved and removed", arguments: APITarget.v1)
  func addresses(target: APITarget) async throws {
    try await target.run { try await $0.addresses() }
  }

  @Test("etcd's maintenance methods describe the node", arguments: APITarget.etcd)
  func etcdMaintenance(target: APITarget) async throws {
    try await target.run { try await $0.etcdMaintenance() }
  }

  @Test("an unimplemented method names its replacement", arguments: APITarget.etcd)
  func unimplementedMethods(target: APITarget) async throws {
    try await target.run { try await $0.unimplementedMethods() }
  }

  @Test(
    "a denied watch does not cancel the other watches of its stream",
    arguments: APITarget.etcd.filter(\.isSecure))
  func deniedWatch(target: APITarget) async throws {
    try await target.run { try await $0.deniedWatch() }
  }

  @Test("/v1 manages users and roles", arguments: APITarget.secure.filter { $0.api == .v1 })
  func usersAndRoles(target: APITarget) async throws {
    try await target.run { try await $0.usersAndRoles() }
  }

  @Test("etcd's API manages users and roles", arguments: APITarget.secure.filter { $0.api != .v1 })
  func etcdUsersAndRoles(target: APITarget) async throws {
    try await target.run { try await $0.etcdUsersAndRoles() }
  }

  @Test("the audit log has changes and denials, and no secrets", arguments: APITarget.secure)
  func audit(target: APITarget) async throws { try await target.run { try await $0.audit() } }

  @Test("members are added, changed and removed, and leadership moves", arguments: APITarget.all)
  func members(target: APITarget) async throws { try await target.run { try await $0.members() } }

  @Test(
    "authentication is disabled and enabled again", arguments: APITarget.secure.filter(\.isLeader))
  func disablingAuthentication(target: APITarget) async throws {
    try await target.run { try await $0.disablingAuthentication() }
  }

  @Test(
    "a malformed request never causes a server error",
    arguments: APITarget.all.filter { !$0.isLeader }
  )
  func malformedRequests(target: APITarget) async throws {
    try await target.run { scenario in
      var fuzzer = RequestFuzzer(scenario)
      try await fuzzer.run()
    }
  }

  @Test("every route and method has had a successful call")
  func coverage() { #expect(APICoverage.missing == []) }
}
