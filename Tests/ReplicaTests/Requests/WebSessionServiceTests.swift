import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Web sessions through the services")
struct WebSessionServiceTests {
  private let cluster = APITestCluster()

  private func create(
    key: Bytes? = nil, in context: RequestContext? = nil, for span: TimeSpan = .milliseconds(100)
  ) -> APITestCluster.PendingResult<WebSession> {
    cluster.run(context ?? cluster.context(at: cluster.follower), for: span) {
      WebSessionService($0, WriteOptions(idempotencyKey: key))
        .create(user: Bytes("eve".utf8), value: [], timeToLive: 2000, $1)
    }
  }

  @Test("the documented permissions suffice, and a retry gets the same session")
  func idempotent() throws {
    let first = try #require(create(key: [1]).value)
    #expect(create(key: [1], in: cluster.context(at: cluster.other)).value?.id == first.id)
    #expect(cluster.keys("").count == 3)
  }

  @Test("writing a session renews it")
  func renewed() throws {
    let id = try #require(create().value).id
    for _ in 0..<8 {
      let update = cluster.run(cluster.context(at: cluster.follower), for: .milliseconds(700)) {
        WebSessionService($0, WriteOptions()).update(id, value: [1], ifRevision: nil, $1)
      }
      #expect(update.value != nil)
    }
    cluster.advance(.seconds(3))
    #expect(cluster.keys("").isEmpty)
  }

  @Test("the audit log shows no session ID")
  func audit() throws {
    _ = try #require(create().value)
    let keys = cluster[cluster.follower].events.flatMap(\.keys)
    #expect(
      keys.map { String(decoding: $0, as: UTF8.self) }
        == ["websessions/*", "websessions/*/user", "websessions-of/eve/*"])
  }

  @Test(
    "a creation that is denied or abandoned leaves no lease", arguments: [nil, 0, 1] as [UInt64?])
  func unfinished(abandonedAfter steps: UInt64?) {
    let context = cluster.context(at: cluster.follower)
    if steps == nil { cluster.apply(.auth([.revoke(role: "app", from: "ann")])) }
    _ = create(in: context, for: .milliseconds(5 * (steps ?? 20)))
    context.end()
    cluster.advance(.milliseconds(100))
    #expect(cluster.store.leases(after: nil).leases.isEmpty && cluster.openResourceCount == 0)
  }
}
