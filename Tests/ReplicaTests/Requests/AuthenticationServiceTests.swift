import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Authentication and audit in the services")
struct AuthenticationServiceTests {
  private let cluster = APITestCluster()

  private func authenticate(
    _ text: String, as role: RequiredRole = .user, for span: TimeSpan = .milliseconds(500)
  ) -> APITestCluster.PendingResult<Caller?> {
    cluster.run(cluster.context(at: cluster.follower), for: span) { context, completion in
      context.services.authenticate(
        .basic(Bytes(text.utf8)), as: role, action: "act", isStillNeeded: { true }, completion)
    }
  }

  /// A change that the follower has not applied when the next request arrives.
  private func changeUnseen(_ changes: AuthChange...) {
    cluster.replicas.isolate(cluster.follower)
    cluster.apply(.auth(changes))
    cluster.replicas.heal()
  }

  private func write(
    _ operation: Command.Operation, in context: RequestContext? = nil
  ) -> APITestCluster.PendingResult<CommandResult> {
    cluster.run(context ?? cluster.context(at: cluster.follower)) {
      $0.write(operation, WriteOptions(), $1)
    }
  }

  private var audited: [String] {
    cluster[cluster.follower].events.map { event in
      let keys = event.keys.map { String(decoding: $0, as: UTF8.self) }
      let fields = [event.user ?? "-", event.action, event.detail] + keys + [event.outcome]
      return fields.compactMap(\.self).joined(separator: " ")
    }
  }

  @Test("a lagging follower accepts a new user, a new root, and newly enabled authentication")
  func lagging() {
    changeUnseen(.addUser("bob", password: nil))
    #expect(authenticate("bob:right").value == .user("bob", password: 0))
    changeUnseen(.grant(role: "root", to: "bob"))
    #expect(authenticate("bob:right", as: .root).value == .user("bob", password: 0))
    cluster.apply(.auth([.disable]))
    changeUnseen(.enable)
    #expect(authenticate("bob:right").value == .user("bob", password: 0))
    #expect(audited.isEmpty)
  }

  @Test("a token from a lagging follower is of the current permissions")
  func freshToken() {
    changeUnseen(APITestCluster.permit("b"))
    let login = cluster.run(cluster.context(at: cluster.follower), for: .milliseconds(500)) {
      $0.logIn("ann", password: Bytes("right".utf8), $1)
    }
    #expect(login.value?.text == "\(cluster.store.authHash)")
  }

  @Test("a node without a quorum does not call a password wrong")
  func noQuorum() {
    cluster.replicas.isolate(cluster.follower)
    cluster.apply(.auth([.addUser("bob", password: nil)]))
    let error = authenticate("bob:right", for: .seconds(4)).error
    #expect(error?.code == .noQuorum && error?.retryable == true && audited.isEmpty)
  }

  @Test("a credential that a leaderless node has ignored leads to a retry, not to a denial")
  func ignoredCredential() throws {
    cluster.apply(.auth([.disable]))
    cluster.replicas.isolate(cluster.follower)
    cluster.apply(.auth([.enable]))
    cluster.advance(.seconds(2))
    try #require(authenticate("ann:right").value == .some(nil))
    cluster.replicas.heal()
    let services = cluster[cluster.follower].services
    let context = RequestContext(services, caller: nil, timeout: .seconds(5))
    let put = cluster.run(context, for: .seconds(2)) { $0.write(.put("a"), WriteOptions(), $1) }
    #expect(put.error?.code == .starting && put.error?.retryable == true && audited.isEmpty)
  }

  @Test("denials are audited, with the user's name only if there is such a user")
  func denials() {
    #expect(authenticate("ann:wrong").error?.code == .unauthenticated)
    #expect(authenticate("hunter2:").error?.code == .unauthenticated)
    #expect(authenticate("ann:right", as: .root).error?.code == .permissionDenied)
    _ = cluster.run(cluster.context(at: cluster.follower)) { $0.logIn("ann", password: [], $1) }
    #expect(write(.put("b")).error?.code == .permissionDenied)
    #expect(
      audited == [
        "ann act unauthenticated", "- act unauthenticated", "ann act permission_denied",
        "ann log in unauthenticated", "ann put b permission_denied",
      ])
  }

  @Test("a transaction is audited with all keys of the branch that ran, if it has any")
  func transactions() {
    func puts(_ keys: [String]) -> [Transaction.Step] {
      keys.map { .put(Put(key: Bytes($0.utf8), value: [])) }
    }
    let keys = (100..<228).map { "a\($0)" }
    let range = KeyRange.key(Bytes("a".utf8))
    let exists = Comparison(range: range, relation: .greater, target: .version(0))
    _ = write(
      .transaction(Transaction(compare: [exists], success: puts(["a"]), failure: puts(keys))))
    _ = write(.transaction(Transaction(compare: [exists], success: puts(["a"]), failure: [])))
    #expect(audited == ["ann transaction \(keys.joined(separator: " ")) done"])
  }

  @Test("a change that is rejected is audited with its error, and says what it concerns")
  func rejections() {
    _ = write(.put("a1", lease: LeaseID(5)))
    _ = write(
      .auth([.permit(role: "r", Permission(.readAndWrite, on: .prefix(Bytes("b".utf8))))]))
    _ = write(.service(.drain(NodeID(2), true)))
    cluster.context(at: cluster.follower).submit(.changeMembership(.remove(NodeID(2)))) { _ in }
    cluster.advance(.milliseconds(50))
    #expect(
      audited == [
        "ann put a1 lease_not_found", "ann permit r more readwrite b c permission_denied",
        "ann change addresses drain node 2 permission_denied",
        "ann change the members remove node 2 permission_denied",
      ])
  }

  @Test("a write is audited although its client left, or its outcome is unknown")
  func unconfirmed() {
    let context = cluster.context(at: cluster.follower)
    context.write(.put("a1")) { _ in }
    context.end()
    cluster.advance(.milliseconds(50))
    cluster.replicas.cutLinks = [[UInt64(cluster.leader), UInt64(cluster.follower)]]
    _ = write(.put("a2"), in: cluster.context(at: cluster.follower, timeout: 1))
    cluster.advance(.seconds(2))
    #expect(cluster.keys("a") == ["a1", "a2"])
    #expect(audited == ["ann put a1 done", "ann put a2 unknown"])
  }

  @Test("a user is added once under an idempotency key, although each hash differs")
  func idempotentUser() {
    let results = (0..<2).map { _ in
      cluster.run(cluster.context(at: cluster.follower, as: .user("root", password: 0))) {
        $0.addUser("bob", password: [1], roles: [], WriteOptions(idempotencyKey: [1]), $1)
      }.value
    }
    #expect(results[0] != nil && results[0] == results[1])
  }

  @Test("lease IDs are random and below 2^53, and a retry gets the first one")
  func leaseIDs() throws {
    let grant = Command.Operation.lease(.grant(id: nil, timeToLive: 60_000))
    let results = (0..<2).map { _ in
      cluster.run(cluster.context(at: cluster.follower)) {
        $0.write(grant, WriteOptions(idempotencyKey: [1]), $1)
      }.value
    }
    #expect(results[0] != nil && results[0] == results[1])
    for key in ["a1", "a2"] {
      _ = write(.putFor(Put(key: Bytes(key.utf8), value: []), timeToLive: 60_000))
    }
    let ids = cluster.store.leases(after: nil).leases.map(\.id.number)
    try #require(ids.count == 3)
    #expect(zip(ids, [0] + ids).allSatisfy { $0 - $1 > 1 << 20 && $0 < 1 << 53 })
  }

  @Test("a lease's TTL needs no permission on its keys, and shows none")
  func timeToLive() {
    let lease = cluster.grant(1)
    cluster.apply(.put("secret", lease: lease))
    let view = cluster.run(cluster.context(at: cluster.follower)) {
      $0.readTimeToLive(of: lease, .linearizable, $1)
    }.value
    #expect(view?.timeToLive == 600_000 && view?.keys == [])
  }

  @Test("after its deadline a request sends nothing more")
  func deadline() {
    let context = cluster.context(at: cluster.follower)
    context.limitDuration(to: .milliseconds(50))
    cluster.advance(.milliseconds(50))
    let error = write(.put("a"), in: context).error
    #expect(error?.code == .timeout && error?.outcome == .notApplied && cluster.keys("a").isEmpty)
  }
}
