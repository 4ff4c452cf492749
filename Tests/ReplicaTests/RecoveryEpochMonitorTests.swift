import ClientProtocol
import Determinism
import PeerProtocol
import RaftTypes
import Replica
import Testing
import WriteAheadLog

@Suite("Detecting other recovery epochs")
struct RecoveryEpochMonitorTests {
  private static let own = ClusterID(7, epoch: 2).with(epochID: 5)
  private static let later = ClusterID(7, epoch: 3).with(epochID: 9)
  private static let sibling = ClusterID(7, epoch: 2).with(epochID: 6)
  private static let start = Instant(nanoseconds: 0)

  /// The monitor of node 1. Nodes 1 to 3 are voters, and node 4 is not.
  private var monitor = RecoveryEpochMonitor(
    RecoveryEpochFile(of: own), node: NodeID(1), disk: DiskIncarnation(1))

  @discardableResult
  private mutating func observe(
    _ cluster: ClusterID, at node: UInt64,
    _ source: RecoveryEpochMismatch.PeerAuthenticationLevel = .member
  ) -> RecoveryEpochMonitor.MismatchLogEvent? {
    monitor.observe(
      RecoveryEpochMismatch(cluster, node: NodeID(node), address: "p\(node):1", source: source),
      in: ReplicaTestCluster.membership, at: Self.start)
  }

  @Test("a later epoch at a voter's address supersedes the node, even after it disappears")
  mutating func supersedes() {
    let expected = SupersedingEpoch(by: Self.later, at: NodeID(2))
    let events = [observe(Self.later, at: 2), observe(Self.later, at: 3)]
    #expect(events == [.superseded(expected), nil])
    monitor.forget(NodeID(2))
    monitor.expire(at: Self.start + .seconds(3600))
    #expect(monitor.supersession == expected)
    #expect(monitor.conditions.count == 1)
    #expect(monitor.conditions[0].message.hasSuffix("kvctl recover dismiss 3 --id 9"))
  }

  @Test(
    "every other sign alerts once, until it is no longer seen",
    arguments: [
      (later, 4, .member), (later, 2, .unverifiedMember), (later, 2, .incoming),
      (sibling, 2, .member), (sibling, 2, .incoming),
    ] as [(ClusterID, UInt64, RecoveryEpochMismatch.PeerAuthenticationLevel)])
  mutating func alerts(
    cluster: ClusterID, node: UInt64, source: RecoveryEpochMismatch.PeerAuthenticationLevel
  ) {
    let events = [observe(cluster, at: node, source), observe(cluster, at: node, source)]
    #expect(events == [monitor.conditions.first.map { .alert($0.message) }, nil])
    #expect(monitor.supersession == nil && monitor.epochs == [.init(cluster, .seen)])
    #expect(monitor.conditions.count == 1 && !monitor.conditions[0].message.contains("--reset"))
    monitor.expire(at: Self.start + .seconds(60))
    #expect(monitor.epochs.isEmpty && monitor.conditions.isEmpty)
  }

  @Test("an earlier epoch and another cluster mean nothing")
  mutating func ignores() {
    let events = [observe(ClusterID(7, epoch: 1), at: 2), observe(ClusterID(8, epoch: 9), at: 2)]
    #expect(events == [nil, nil] && monitor.epochs.isEmpty)
  }

  @Test("a disk that the membership does not name yet does not trust its list of voters")
  mutating func unlistedDisk() {
    monitor = RecoveryEpochMonitor(
      RecoveryEpochFile(of: Self.own), node: NodeID(1), disk: DiskIncarnation(2))
    observe(Self.later, at: 2)
    #expect(monitor.epochs == [.init(Self.later, .seen)])
  }

  @Test("a dismissal is permanent, and covers one recovery only")
  mutating func dismissal() throws {
    let other = Self.later.with(epochID: 10)
    observe(Self.later, at: 2)
    try monitor.dismiss(Self.later)
    observe(Self.later, at: 2)
    #expect(monitor.supersession == nil && monitor.epochs == [.init(Self.later, .dismissed)])
    observe(other, at: 3)
    #expect(monitor.supersession?.epoch == other)
  }

  @Test("a node that two epochs supersede resumes only when both are dismissed")
  mutating func twoEpochs() throws {
    let latest = ClusterID(7, epoch: 4)
    observe(Self.later, at: 2)
    observe(latest, at: 3)
    try monitor.dismiss(Self.later)
    #expect(monitor.supersession?.epoch == latest)
    try monitor.dismiss(latest)
    #expect(monitor.supersession == nil)
  }

  @Test("incoming connections can neither fill the memory nor hide a voter's epoch")
  mutating func flood() {
    var alerts = 0
    for id in 100..<1100 as Range<UInt64> {
      if observe(Self.later.with(epochID: id), at: id, .incoming) != nil { alerts += 1 }
    }
    #expect(alerts == 8 && monitor.epochs.count == 8 && monitor.conditions.count == 3)
    observe(Self.later, at: 2)
    #expect(monitor.conditions[0].message.hasPrefix(StatusPhrase.superseded))
  }
}
