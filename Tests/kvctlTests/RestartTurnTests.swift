import ClientProtocol
import ClusterHealth
import Glibc
import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient

@Suite("A node's turn to restart")
struct RestartTurnTests {
  private func cluster(voters: UInt64, dead: Int = 0) -> ClusterStatus {
    let nodes = (1...voters).map { id in
      NodeStatus(
        id: NodeID(id), pid: 1, clientAddress: "", peerAddress: "",
        role: id == 1 ? .leader : .follower, term: Term(1), lastIndex: LogIndex(9),
        commitIndex: LogIndex(9), appliedIndex: LogIndex(9), snapshotIndex: .zero, stateHash: 0,
        revision: Revision(1), keys: 0, diskBytes: 0, reachable: Int(voters - id) >= dead)
    }
    return ClusterStatus(
      cluster: ClusterID(1, epoch: 1), term: Term(1), leader: NodeID(1), revision: Revision(1),
      vip: nil, nodes: nodes, canLose: Int(voters - 1) / 2 - dead)
  }

  private func verdict(
    _ status: ClusterStatus, _ list: ServiceAddressList = .init(addresses: [], nodes: [])
  ) -> String {
    let found = RestartVerdict(for: status.nodes[0], StopCheck(status), list, commit: LogIndex(9))
    return found.obstacle != nil ? "wait" : found.warnings.isEmpty ? "go" : "warn"
  }

  @Test(
    "the quorum blocks a restart only where waiting can help",
    arguments: [
      (1, 0, "warn"), (2, 0, "warn"), (3, 0, "go"), (3, 1, "wait"), (5, 1, "go"), (5, 2, "wait"),
    ] as [(UInt64, Int, String)])
  func quorum(voters: UInt64, dead: Int, expected: String) {
    #expect(verdict(cluster(voters: voters, dead: dead)) == expected)
  }

  @Test("a voter that is catching up counts as missing", arguments: [(3, "wait"), (5, "go")])
  func lagging(voters: Int, expected: String) {
    var status = cluster(voters: UInt64(voters))
    status.nodes[1].appliedIndex = LogIndex(3)
    #expect(verdict(status) == expected)
  }

  @Test("a node that is out of memory may restart for a higher limit")
  func memory() {
    var status = cluster(voters: 3)
    status.nodes[0].conditions = [NodeCondition(.memoryFull, "")]
    #expect(verdict(status) == "warn")
  }

  @Test("the VIP's holder does not wait for standbys whose disks are full")
  func vip() {
    var status = cluster(voters: 5)
    status.vip = VirtualAddressStatus(address: "10.0.0.100:7379", holder: NodeID(1))
    status.nodes[0].conditions = [NodeCondition(.vipNoStandby, "")]
    #expect(verdict(status) == "wait")
    for index in 0..<5 { status.nodes[index].conditions.append(NodeCondition(.diskFull, "")) }
    #expect(verdict(status) == "warn")
  }

  @Test("an address without a standby blocks a restart only if it can have one")
  func address() {
    var status = cluster(voters: 3)
    status.addresses = [
      AddressSummary("10.0.0.8", name: "web", .init(.serving), holder: NodeID(1))
    ]
    func outcome(_ edit: (inout ServiceAddressList.Address) -> Void) -> String {
      var address = ServiceAddressList.Address(address: "10.0.0.8", condition: .init(.serving))
      edit(&address)
      let hosts = [1, 2].map { ServiceAddressList.Node(id: NodeID($0)) }
      return verdict(status, ServiceAddressList(addresses: [address], nodes: hosts))
    }
    #expect(outcome { _ in } == "wait")
    #expect(outcome { $0.nodes = [NodeID(1)] } == "warn")
    #expect(outcome { $0.policy = .follow } == "warn")
    #expect(outcome { $0.condition = .init(.down) } == "go")
  }

  @Test("without the lock, no two nodes may begin a restart within ten seconds", arguments: [3, 5])
  func slots(voters: Int) throws {
    var status = cluster(voters: UInt64(voters))
    let offsets = [0, 20, -7, 3, 0]
    var starts: [(node: Int, second: Int)] = []
    for index in 0..<voters {
      status.nodes[index].details = NodeProcessInfo()
      status.nodes[index].details?.clockOffsetSeconds = Int32(offsets[index])
    }
    for index in 0..<voters {
      let slot = try #require(RestartSlot(of: status.nodes[index].id, in: status))
      let open = (1000..<1000 + 15 * voters).filter { slot.isOpen(atSecond: $0 + offsets[index]) }
      #expect(!open.isEmpty)
      starts += open.map { (index, $0) }
    }
    for one in starts {
      #expect(starts.allSatisfy { $0.node == one.node || abs($0.second - one.second) > 10 })
    }
  }

  @Test(
    "a rollout waits unless it begins with the voters that are down, or there is no quorum to lose",
    arguments: [
      (3, [], false), (3, [1], true), (3, [2], true), (3, [3], false), (3, [1, 2], false),
      (5, [1], false), (5, [1, 5], true), (5, [4, 5], false), (1, [], false),
    ] as [(UInt64, [Int], Bool)])
  func rollout(voters: UInt64, down: [Int], waits: Bool) {
    var status = cluster(voters: voters, dead: down.count)
    for index in status.nodes.indices { status.nodes[index].reachable = !down.contains(index + 1) }
    status.leader = status.nodes.first(where: \.reachable)?.id
    for index in status.nodes.indices {
      status.nodes[index].role = status.nodes[index].id == status.leader ? .leader : .follower
    }
    #expect((StopCheck(status).rolloutObstacle != nil) == waits)
  }

  @Test("a rollout waits for a third member that is not a voter yet")
  func rolloutBesideJoiner() {
    var status = cluster(voters: 2, dead: 0)
    #expect(StopCheck(status).rolloutObstacle == nil)
    var joiner = cluster(voters: 3, dead: 0).nodes[2]
    joiner.memberStatus = .joining
    status.nodes.append(joiner)
    #expect(StopCheck(status).rolloutObstacle != nil)
  }

  @Test("the node's unit waits for the mount of its data, and names no path of its backups")
  func mounts() throws {
    func text(_ data: String, _ backups: String, isMounted: Bool = false) -> String? {
      SystemdController.dropInText(data: data, backups: backups) { _ in isMounted }
    }
    #expect(text("/var/lib/quoin", "/var/backups/quoin") == nil)
    let own = try #require(text("/var/lib/quoin", "/var/backups/quoin", isMounted: true))
    #expect(own.contains("\nReadWritePaths=\n") && !own.contains("/var/backups"))
    let both = try #require(text("/srv/quoin", "/mnt/nas/quoin"))
    #expect(both.contains("RequiresMountsFor=/srv/quoin\n") && !both.contains("/mnt"))
  }

  @Test("the last process gives the turn back, and a waiver ends with its process")
  func nesting() async throws {
    let path = "/tmp/quoin-turn-\(UInt64.random(in: 0 ... .max))"
    defer { unlink(path) }
    var outer = await TurnFile(at: path)
    outer?.waive()
    var inner = await TurnFile(at: path)
    #expect(inner?.isWaived == true)
    #expect(inner?.leave() == false)
    (outer, inner) = (nil, nil)
    let next = try #require(await TurnFile(at: path))
    #expect(!next.isWaived && next.leave())
  }
}
