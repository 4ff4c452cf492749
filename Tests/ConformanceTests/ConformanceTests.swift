import TestTraits
import Testing

/// The client APIs, tested from outside. The tests run in this order, and coverage comes last.
@Suite("Conformance of the client APIs", .serialized, .realTime, SharedClusters())
struct ConformanceTests {
  @Test("a key is written, read at any revision and deleted", arguments: Target.all)
  func keys(target: Target) async throws { try await target.run { try await $0.keys() } }

  @Test("ranges are ordered, limited and deleted", arguments: Target.all)
  func ranges(target: Target) async throws { try await target.run { try await $0.ranges() } }

  @Test("a transaction runs one branch in one revision", arguments: Target.all)
  func transactions(target: Target) async throws {
    try await target.run { try await $0.transactions() }
  }

  @Test("a watch delivers live and past events in order", arguments: Target.all)
  func watches(target: Target) async throws { try await target.run { try await $0.watches() } }

  @Test("a lease is renewed, and its keys go when it is revoked", arguments: Target.all)
  func leases(target: Target) async throws { try await target.run { try await $0.leases() } }

  @Test("a lock passes to the next waiter that is still connected", arguments: Target.all)
  func locks(target: Target) async throws { try await target.run { try await $0.locks() } }

  @Test("an election has one leader, whom observers see", arguments: Target.all)
  func elections(target: Target) async throws { try await target.run { try await $0.elections() } }

  @Test("a user can do what their permissions allow, and no more", arguments: Target.secure)
  func permissions(target: Target) async throws {
    try await target.run { try await $0.permissions() }
  }

  @Test("an idempotency key applies a write once for each user", arguments: Target.v1)
  func idempotency(target: Target) async throws {
    try await target.run { try await $0.idempotency() }
  }

  @Test(
    "conditions, fencing tokens, blocking reads and server-sent events work", arguments: Target.v1)
  func conditionsAndWaits(target: Target) async throws {
    try await target.run { try await $0.conditionsAndWaits() }
  }

  @Test("a web session is created, updated and ended", arguments: Target.v1)
  func webSessions(target: Target) async throws {
    try await target.run { try await $0.webSessions() }
  }

  @Test("health, status and the dashboard describe the cluster", arguments: Target.v1)
  func status(target: Target) async throws { try await target.run { try await $0.status() } }

  @Test("root takes snapshots, raises revisions and admits nodes", arguments: Target.v1)
  func maintenance(target: Target) async throws {
    try await target.run { try await $0.maintenance() }
  }

  @Test("only root dismisses a recovery epoch", arguments: Target.v1)
  func epochs(target: Target) async throws { try await target.run { try await $0.epochs() } }

  @Test("a service address is defined, moved and removed", arguments: Target.v1)
  func addresses(target: Target) async throws { try await target.run { try await $0.addresses() } }

  @Test("etcd's maintenance methods describe the node", arguments: Target.etcd)
  func etcdMaintenance(target: Target) async throws {
    try await target.run { try await $0.etcdMaintenance() }
  }

  @Test("an unimplemented method names its replacement", arguments: Target.etcd)
  func unimplementedMethods(target: Target) async throws {
    try await target.run { try await $0.unimplementedMethods() }
  }

  @Test(
    "a denied watch leaves the other watches of its stream",
    arguments: Target.etcd.filter(\.isSecure))
  func deniedWatch(target: Target) async throws {
    try await target.run { try await $0.deniedWatch() }
  }

  @Test("/v1 manages users and roles", arguments: Target.secure.filter { $0.api == .v1 })
  func usersAndRoles(target: Target) async throws {
    try await target.run { try await $0.usersAndRoles() }
  }

  @Test("etcd's API manages users and roles", arguments: Target.secure.filter { $0.api != .v1 })
  func etcdUsersAndRoles(target: Target) async throws {
    try await target.run { try await $0.etcdUsersAndRoles() }
  }

  @Test("the audit log has changes and denials, and no secrets", arguments: Target.secure)
  func audit(target: Target) async throws { try await target.run { try await $0.audit() } }

  @Test("members are added, changed and removed, and leadership moves", arguments: Target.all)
  func members(target: Target) async throws { try await target.run { try await $0.members() } }

  @Test("authentication is disabled and enabled again", arguments: Target.secure.filter(\.isLeader))
  func disablingAuthentication(target: Target) async throws {
    try await target.run { try await $0.disablingAuthentication() }
  }

  @Test(
    "a malformed request never causes a server error", arguments: Target.all.filter { !$0.isLeader }
  )
  func malformedRequests(target: Target) async throws {
    try await target.run { scenario in
      var fuzzer = Fuzzer(scenario)
      try await fuzzer.run()
    }
  }

  @Test("every route and method has had a successful call")
  func coverage() { #expect(Coverage.missing == []) }
}
