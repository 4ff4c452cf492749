import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import Testing

@Suite("Revoking all tokens")
struct TokenRevocationTests {
  private let cluster = APITestCluster()

  private func record(_ salt: UInt8) -> PasswordRecord {
    PasswordRecord(salt: [salt], cost: 1, passes: 1, publicKey: [1])
  }

  private func caller(_ name: String) -> Caller {
    .user(name, password: cluster.store.auth.user(named: name)?.passwordVersion ?? 0)
  }

  @Test("it keeps passwords, ends open watches, and takes more users than one command holds")
  func manyUsers() throws {
    // These names sort after root, whose credential must stay valid until all are revoked.
    let names = (1000..<2100).map { "u\($0)" }
    for half in [names.prefix(550), names.dropFirst(550)] {
      cluster.apply(.auth(half.map { .addUser($0, password: record(7)) }))
    }
    cluster.apply(.auth([.grant(role: "app", to: "u2099")]))
    var watchError: ClientError?
    let watch = WatchSubscription(
      .watch(WatchQuery(range: .prefix(Bytes("a".utf8)))), .init(),
      in: cluster.context(at: cluster.other, as: caller("u2099")))
    watch.next { _ in watch.next { if case .end(let error) = $0 { watchError = error } } }
    let before = cluster.store.auth
    let context = cluster.context(at: cluster.follower, as: caller("root"))
    let outcome = cluster.run(context, for: .seconds(1)) { $0.revokeTokens($1) }
    #expect(outcome.result != nil && outcome.error == nil)
    let after = cluster.store.auth
    for name in names + ["root"] {
      let (old, new) = (
        try #require(before.user(named: name)), try #require(after.user(named: name))
      )
      #expect(new.password == old.password && new.passwordVersion != old.passwordVersion)
    }
    #expect(watchError?.code == .unauthenticated)
  }

  @Test("only root may do it")
  func restricted() {
    let outcome = cluster.run(cluster.context(at: cluster.follower)) { $0.revokeTokens($1) }
    #expect(outcome.error?.code == .permissionDenied)
  }

  @Test("a concurrent change of a password is reported")
  func concurrentChange() {
    cluster.apply(.auth([.addUser("bob", password: record(1))]))
    let context = cluster.context(at: cluster.leader, as: .cluster)
    let other = cluster.context(at: cluster.leader, as: .cluster)
    let outcome = cluster.run(context, for: .milliseconds(5)) { $0.revokeTokens($1) }
    other.write(.auth([.setPassword("bob", record(2))])) { _ in }
    cluster.advance(.milliseconds(200))
    #expect(outcome.error?.code == .changeUnderWay)
  }
}
