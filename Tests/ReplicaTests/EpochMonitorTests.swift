import ClientProtocol
import Determinism
import PeerProtocol
import RaftTypes
import Replica
import Testing
import WriteAheadLog

@Suite("What another recovery epoch means to a node")
struct EpochMonitorTests {
  private static let own = ClusterID(7, epoch: 2).with(epochID: 5)
  private static let later = ClusterID(7, epoch: 3).with(epochID: 9)
  private static let sibling = ClusterID(7, epoch: 2).with(epochID: 6)
  private static let start = Instant(nanoseconds: 0)

  /// Node 1 of the voters 1 to 3; node 4 is no voter.
  private var monitor = EpochMonitor(
    EpochRecord(of: own), node: NodeID(1), disk: DiskIncarnation(1))

  @discardableResult
  private mutating func see(
    _ cluster: ClusterID, at node: UInt64, _ source: EpochSighting.Source = .member
  ) -> EpochMonitor.Event? {
    monitor.observe(
      EpochSighting(cluster, node: NodeID(node), address: "p\(node):1", source: source),
      in: Trio.membership, at: Self.start)
  }

  @Test("a later epoch in a voter's place supersedes the node, also after it has gone")
  mutating func supersedes() {
    let expected = Supersession(by: Self.later, at: NodeID(2))
    let events = [see(Self.later, at: 2), see(Self.later, at: 3)]
    #expect(events == [.superseded(expected), nil])
    monitor.forget(NodeID(2))
    monitor.expire(at: Self.start + .seconds(3600))
    #expect(monitor.supersession == expected)
    #expect(monitor.remarks.count == 1)
    #expect(monitor.remarks[0].hasSuffix("kvctl recover dismiss 3 --id 9"))
  }

  @Test(
    "every other sign alerts once, until it is no longer seen",
    arguments: [
      (later, 4, .member), (later, 2, .unverifiedMember), (later, 2, .incoming),
      (sibling, 2, .member), (sibling, 2, .incoming),
    ] as [(ClusterID, UInt64, EpochSighting.Source)])
  mutating func alerts(cluster: ClusterID, node: UInt64, source: EpochSighting.Source) {
    let events = [see(cluster, at: node, source), see(cluster, at: node, source)]
    #expect(events == [monitor.remarks.first.map { .alert($0) }, nil])
    #expect(monitor.supersession == nil && monitor.epochs == [.init(cluster, .seen)])
    #expect(monitor.remarks.count == 1 && !monitor.remarks[0].contains("--reset"))
    monitor.expire(at: Self.start + .seconds(60))
    #expect(monitor.epochs.isEmpty && monitor.remarks.isEmpty)
  }

  @Test("an earlier epoch and another cluster mean nothing")
  mutating func ignores() {
    let events = [see(ClusterID(7, epoch: 1), at: 2), see(ClusterID(8, epoch: 9), at: 2)]
    #expect(events == [nil, nil] && monitor.epochs.isEmpty)
  }

  @Test("a disk that the membership does not name yet does not trust its list of voters")
  mutating func beingFilled() {
    monitor = EpochMonitor(EpochRecord(of: Self.own), node: NodeID(1), disk: DiskIncarnation(2))
    see(Self.later, at: 2)
    #expect(monitor.epochs == [.init(Self.later, .seen)])
  }

  @Test("a dismissal is permanent, and covers one recovery only")
  mutating func dismissal() throws {
    let other = Self.later.with(epochID: 10)
    see(Self.later, at: 2)
    try monitor.dismiss(Self.later)
    see(Self.later, at: 2)
    #expect(monitor.supersession == nil && monitor.epochs == [.init(Self.later, .dismissed)])
    see(other, at: 3)
    #expect(monitor.supersession?.epoch == other)
  }

  @Test("a node that two epochs supersede resumes only when both are dismissed")
  mutating func two() throws {
    let latest = ClusterID(7, epoch: 4)
    see(Self.later, at: 2)
    see(latest, at: 3)
    try monitor.dismiss(Self.later)
    #expect(monitor.supersession?.epoch == latest)
    try monitor.dismiss(latest)
    #expect(monitor.supersession == nil)
  }

  @Test("incoming connections can neither fill the memory nor hide a voter's epoch")
  mutating func flood() {
    var alerts = 0
    for id in 100..<1100 as Range<UInt64> {
      if see(Self.later.with(epochID: id), at: id, .incoming) != nil { alerts += 1 }
    }
    #expect(alerts == 8 && monitor.epochs.count == 8 && monitor.remarks.count == 3)
    see(Self.later, at: 2)
    #expect(monitor.remarks[0].hasPrefix(NodeStatus.supersededRemark))
  }
}
