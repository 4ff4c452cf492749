import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import TestTraits
import Testing

@testable import Replica

@Suite("Leases in a cluster")
struct LeaseTests {
  private func command(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }

  /// Grants a lease with a TTL in milliseconds, and attaches the key `k` to it.
  private func grant(_ replicas: inout ReplicaTestCluster, _ node: Int, _ timeToLive: UInt64) throws
    -> LeaseID
  {
    let tag = replicas.call(node, command(.lease(.grant(id: nil, timeToLive: timeToLive))))
    guard case .written(let result)? = replicas.reply(node, tag)?.body,
      case .lease(let lease) = result.outcome
    else { throw ClientError(.internalError, "no lease", outcome: .unknown, retryable: false) }
    let put = Put(key: Bytes("k".utf8), value: [], lease: lease.id)
    let write = replicas.call(node, command(.put(put)))
    #expect(replicas.isWritten(node, write))
    return lease.id
  }

  private func hasKey(_ replicas: ReplicaTestCluster, _ node: Int) -> Bool {
    replicas[node].replica.store.statistics.keys > 0
  }

  /// The time until the key expires, polled every 10 ms.
  private func lifetime(_ replicas: inout ReplicaTestCluster, _ node: () -> Int) -> TimeSpan {
    let start = replicas.now
    while hasKey(replicas, node()), replicas.now < start + .seconds(60) {
      replicas.advance(.milliseconds(10))
    }
    return replicas.now.since(start)
  }

  @Test("a lease that nobody renews ends after its time, and a second later at most")
  func expires() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = try grant(&replicas, leader, 2000)
    let lifetime = lifetime(&replicas) { leader }
    #expect(lifetime >= .milliseconds(2000) && lifetime <= .milliseconds(3000), "\(lifetime)")
    replicas.advance(.milliseconds(50))
    for number in 1...3 { #expect(!hasKey(replicas, number)) }
  }

  @Test(
    "a lease expires at most 700 ms late, wherever it falls between clock ticks", .optimized)
  func punctual() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for extra in 0..<20 as Range<UInt64> {
      let time = 1000 + extra * 37
      let lease = try grant(&replicas, leader, time)
      replicas.advance(.milliseconds(430))
      _ = replicas.call(leader, command(.lease(.renew([lease]))))
      let lifetime = lifetime(&replicas) { leader }
      #expect(
        lifetime >= .milliseconds(time) && lifetime <= .milliseconds(time + 700),
        "\(time): \(lifetime)")
    }
  }

  @Test("thousands of leases that expire together are revoked within a second", .optimized)
  func many() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for _ in 0..<5000 {
      _ = replicas.call(leader, command(.lease(.grant(id: nil, timeToLive: 2000))))
    }
    _ = try grant(&replicas, leader, 2000)
    let lifetime = lifetime(&replicas) { leader }
    #expect(lifetime >= .milliseconds(2000) && lifetime <= .milliseconds(3000), "\(lifetime)")
    replicas.advance(.milliseconds(100))
    #expect(replicas[leader].replica.store.leaseClock == nil)
  }

  @Test("a renewal restores the full TTL")
  func renewed() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let lease = try grant(&replicas, leader, 2000)
    for _ in 0..<5 {
      replicas.advance(.milliseconds(1500))
      _ = replicas.call(followers[0], command(.lease(.renew([lease]))))
      #expect(hasKey(replicas, leader))
    }
    let lifetime = lifetime(&replicas) { leader }
    #expect(lifetime >= .milliseconds(2000) && lifetime <= .milliseconds(3000), "\(lifetime)")
  }

  @Test("a change of leaders ends no lease early, and does not begin it anew")
  func leaderChange() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = try grant(&replicas, leader, 4000)
    replicas.advance(.milliseconds(2000))
    replicas.kill(leader)
    let next = replicas.elect()
    let startTime = replicas.now
    let lifetime = lifetime(&replicas) { next }
    #expect(lifetime <= .milliseconds(3500), "\(lifetime) after \(startTime)")
    #expect(lifetime >= .milliseconds(1000), "\(lifetime)")
  }

  @Test("a resumed leader processes renewals before it expires leases")
  func frozen() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    let lease = try grant(&replicas, leader, 2000)
    replicas.advance(.milliseconds(1000))
    // All nodes pause, so none takes over, and the renewal waits in a socket buffer.
    replicas.now = replicas.now + .seconds(30)
    let renewal = ClientCall(command(.lease(.renew([lease]))), timeoutMilliseconds: 5000)
    replicas.step(leader, .timePassed, .call(renewal, tag: 999))
    replicas.advance(.milliseconds(1000))
    #expect(replicas[leader].replica.core.isLeader == false || hasKey(replicas, leader))
  }

  @Test("the lease clock pauses while full disks block renewals", arguments: [true, false])
  func fullDisks(isLeaderFull: Bool) throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = try grant(&replicas, leader, 2000)
    let full = isLeaderFull ? [1, 2, 3] : followers
    for isFull in [true, false] {
      for number in followers + [leader] where full.contains(number) {
        replicas[number].storage.isStalled = isFull
        replicas.step(number, .diskFull(isFull))
      }
      replicas.advance(isFull ? .seconds(4) : .milliseconds(100))
    }
    let lifetime = lifetime(&replicas) { leader }
    #expect(lifetime >= .milliseconds(1200) && lifetime <= .milliseconds(3000), "\(lifetime)")
  }

  @Test("a wall clock jump expires no lease")
  func wallClockJump() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = try grant(&replicas, leader, 3000)
    replicas.advance(.milliseconds(500))
    replicas.step(leader, .timePassed)
    _ = replicas[leader].replica.step(
      [.timePassed], at: replicas.now, wallClock: LogTime(milliseconds: 9_000_000_000_000))
    replicas.advance(.milliseconds(1000))
    #expect(hasKey(replicas, leader))
  }
}
