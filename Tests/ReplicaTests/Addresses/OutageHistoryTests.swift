import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import RaftTypes
import Testing

@testable import Replica

@Suite("Outages in the address histories")
struct OutageHistoryTests {
  private let service = ServiceAddressTestCluster.service(1)

  private func isNear(_ span: TimeSpan?, seconds: Int) -> Bool {
    span.map { abs(Int($0.milliseconds) - seconds * 1000) < 2500 } ?? false
  }

  @Test(
    "a loss of quorum is logged, whoever leads and holds afterwards",
    arguments: [1, 2, 4, 5] as [UInt64])
  func quorumLoss(seed: UInt64) throws {
    var cluster = ServiceAddressTestCluster(seed: seed, [service])
    cluster.advance(.seconds(6))
    let survivor = Int(seed % 3) + 1
    let others = (1...3).filter { $0 != survivor }
    for node in others {
      if seed > 3 { cluster.powerOff(node) } else { cluster.replicas.isolate(node) }
    }
    cluster.advance(.seconds(8))
    #expect(cluster.holders(service.address).isEmpty)
    cluster.replicas.heal()
    cluster.start(others[0])
    cluster.reportHealth(others[0], [service.address])
    #expect(cluster.waitUntil(.seconds(20)) { !$0.holders(service.address).isEmpty })
    cluster.advance(.seconds(1))
    let store = cluster.replicas[survivor].replica.store
    let entry = try #require(store.services.entries[service.address])
    #expect(entry.past.count == 1)
    let downtime = try #require(entry.hold?.downtime)
    #expect(downtime > .seconds(5) && downtime < .seconds(13))
    #expect(isNear(store.addresses.entries.last?.downtime, seconds: 9))
  }

  @Test("a few messages after a long silence do not hide the outage")
  func briefContact() {
    var estimate = LeaderLossEstimate()
    func contact(_ seconds: UInt64...) -> UInt64? {
      for time in seconds {
        let now = Instant(nanoseconds: time * 1_000_000_000)
        estimate.recordContact(in: Term(1), at: now, window: .seconds(2))
      }
      return estimate.time(before: Term(2)).map { $0.nanoseconds / 1_000_000_000 }
    }
    #expect(contact(1, 2, 20, 21) == 2 && !estimate.isSteady)
    #expect(contact(22, 23) == 23 && estimate.isSteady)
  }

  @Test("a node that was cut off for long does not count that time, even if it wins")
  func cutOffWinner() throws {
    var cluster = ServiceAddressTestCluster(seed: 1, [service])
    cluster.advance(.seconds(2))
    let old = try #require(cluster.replicas.leader)
    let away = try #require((1...3).first { $0 != old && cluster.holders(service.address) != [$0] })
    cluster.replicas.isolate(away)
    cluster.advance(.seconds(7))
    cluster.kill(old)
    cluster.replicas.heal()
    cluster.advance(.seconds(4))
    let store = cluster.replicas[away].replica.store
    #expect(isNear(store.addresses.entries.last?.downtime, seconds: 1))
    #expect(store.services.entries[service.address]?.hold?.downtime ?? .zero < .seconds(5))
  }

  @Test("idle time before a move of the VIP is no gap")
  func idleMove() throws {
    var cluster = ServiceAddressTestCluster(seed: 1, [])
    cluster.advance(.seconds(4))
    let old = try #require(cluster.replicas.leader)
    _ = cluster.replicas.call(old, .transferLeadership(to: nil))
    cluster.advance(.seconds(2))
    let claims = cluster.replicas[old].replica.store.addresses.entries.suffix(2)
    let released = try #require(claims.first?.releasedAt)
    let gap = try #require(claims.last?.heldAt).milliseconds - released.milliseconds
    #expect(gap < 500)
  }
}
