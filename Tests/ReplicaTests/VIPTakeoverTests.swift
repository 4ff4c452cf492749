import AddressOwnership
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("How long a new leader waits for the address")
struct VIPTakeoverTests {
  private static func fenced(_ settings: inout ReplicaSettings) {
    settings.addressLeasePolicy = AddressLeasePolicy(
      .fence, minElectionTimeout: settings.consensus.minElectionTimeout)
  }

  /// Kills a leader that uses a fence, and reports the lost connection to its followers.
  private func afterLeaderCrash(releaseNotice: Bool) throws -> (
    ReplicaTestCluster, old: Int, next: Int
  ) {
    var replicas = ReplicaTestCluster(Self.fenced)
    let old = replicas.elect()
    let term = replicas[old].replica.core.term
    replicas.advance(.seconds(1))
    replicas.kill(old)
    for number in 1...3 where number != old {
      let peer = NodeID(UInt64(old))
      replicas.step(number, .linkLost(peer, .init(direction: .incoming, reset: true, unsent: [])))
      if releaseNotice { replicas.step(number, .frame(.addressReleased(term), from: peer)) }
    }
    replicas.advance(.milliseconds(50))
    return (replicas, old, try #require(replicas.leader))
  }

  @Test("a leader elected early waits for the previous lease to expire")
  func waits() throws {
    var (replicas, _, next) = try afterLeaderCrash(releaseNotice: false)
    #expect(!replicas[next].replica.holdsAddress)
    replicas.advance(.milliseconds(150))
    #expect(!replicas[next].replica.holdsAddress)
    replicas.advance(.milliseconds(150))
    #expect(replicas[next].replica.holdsAddress)
  }

  @Test("the network is probed once, before the term's first entry commits")
  func probes() throws {
    var replicas = ReplicaTestCluster(Self.fenced)
    let leader = replicas.elect()
    replicas.advance(.seconds(1))
    let actions = replicas[leader].addressActions
    #expect(actions.first == .probe && actions.filter { $0 == .probe }.count == 1)
    #expect(actions.count { if case .claim = $0 { true } else { false } } == 1)
  }

  @Test("a release notice from the dead leader's guard ends the wait")
  func withReleaseNotice() throws {
    let (replicas, _, next) = try afterLeaderCrash(releaseNotice: true)
    #expect(replicas[next].replica.holdsAddress)
  }

  @Test("the successor waits out a claim that was pending at the transfer")
  func pendingClaim() throws {
    var replicas = ReplicaTestCluster(Self.fenced)
    let old = replicas.elect()
    replicas.advance(.seconds(1))
    // The leader loses the VIP and claims it again in the same term.
    replicas.grantsClaims = false
    replicas.step(old, .address(.lost(replicas[old].replica.core.term, .deleted)))
    replicas.advance(.milliseconds(50))
    replicas.step(old, .stop)
    // The handover waits for the claim for one election timeout.
    replicas.advance(.milliseconds(350))
    let next = try #require(replicas.leader)
    let claims = { (replicas: ReplicaTestCluster) in
      replicas[next].addressActions.contains { if case .claim = $0 { true } else { false } }
    }
    #expect(next != old && !claims(replicas))
    replicas.advance(.milliseconds(400))
    #expect(claims(replicas))
  }

  @Test("after a transfer there is no wait, because the release is in the log")
  func handOver() throws {
    var replicas = ReplicaTestCluster(Self.fenced)
    let old = replicas.elect()
    replicas.advance(.seconds(1))
    replicas.step(old, .stop)
    replicas.advance(.milliseconds(50))
    let next = try #require(replicas.leader)
    #expect(next != old && replicas[next].replica.holdsAddress)
    let claims = replicas[next].replica.store.addresses.entries
    #expect(claims.first?.releasedAt != nil)
  }
}
