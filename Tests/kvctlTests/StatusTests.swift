import AdminJSON
import ArgumentParser
import ClientProtocol
import JSONText
import RaftTypes
import Testing

@testable import ClusterAdmin
@testable import KeyValueClient
@testable import kvctl

private func node(
  _ id: UInt64, reachable: Bool = true, applied: UInt64 = 10, hash: UInt64 = 1,
  role: NodeStatus.Role = .follower
) -> NodeStatus {
  NodeStatus(
    id: NodeID(id), pid: 100 + UInt32(id), clientAddress: "127.0.0.1:738\(id)",
    peerAddress: "127.0.0.1:739\(id)", role: role, term: Term(3), lastIndex: LogIndex(applied),
    commitIndex: LogIndex(applied), appliedIndex: LogIndex(applied), snapshotIndex: .zero,
    stateHash: hash, revision: Revision(9), keys: 4, diskBytes: 1 << 20, reachable: reachable)
}

private func response(
  _ port: UInt16, term: UInt64, leader: UInt64?, _ nodes: [NodeStatus], document: String = "{}"
) -> MergedClusterStatus.EndpointStatus {
  MergedClusterStatus.EndpointStatus(
    endpoint: Endpoint(host: "127.0.0.1", port: port),
    status: ClusterStatus(
      cluster: ClusterID(1, epoch: 1), term: Term(term), leader: leader.map { NodeID($0) },
      revision: Revision(9), vip: nil, nodes: nodes, canLose: 1),
    document: Array(document.utf8))
}

@Suite("kvctl status")
struct StatusTests {
  @Test("outages come first and are bounded; a missing standby is only a warning")
  func outages() {
    var status = response(7381, term: 3, leader: 1, [node(1)]).status
    func lines(_ condition: ServiceAddressCondition, count: Int = 1) -> [String] {
      let address = AddressSummary("10.0.0.80", name: "web", condition, holder: nil)
      status.addresses = Array(repeating: address, count: count)
      return StatusScreen(status: status).lines
    }
    #expect(lines(.init(.serving), count: 2).contains("services 2 of 2 up: web, web"))
    let warned = lines(.init(.serving, "has no standby"))
    #expect(warned[0].hasPrefix("can lose") && warned.last?.contains("has no standby") == true)
    let down = lines(.init(.down, "has no holder"), count: 256)
    #expect(down[0].contains("web at 10.0.0.80 has no holder"))
    #expect(down[5] == "outage   and 251 more: see kvctl address ls")
  }

  @Test("a VIP without a holder, or that its holder cannot serve, is an outage")
  func vipOutage() {
    var status = response(7381, term: 3, leader: 1, [node(1)]).status
    status.vip = VirtualAddressStatus(address: "10.0.0.9:7379", holder: nil)
    #expect(StatusScreen(status: status).lines[0].contains("has no holder"))
    status.vip?.holder = NodeID(1)
    #expect(StatusScreen(status: status).lines[0].hasPrefix("can lose"))
    status.nodes[0].conditions = [NodeCondition(.vipBlocked, "is blocked: no subnet")]
    #expect(StatusScreen(status: status).lines[0].contains("no subnet"))
  }

  @Test("without a quorum the screen names the addresses and the next command, and may be stale")
  func staleAddresses() {
    let nodes = [node(1), node(2, reachable: false), node(3, reachable: false)]
    var status = response(7381, term: 3, leader: nil, nodes).status
    status.addresses = [
      AddressSummary("10.0.0.80", name: "web", .init(.unknown, "is not held"), holder: nil)
    ]
    let pin = "kvctl address pin --all --force"
    #expect(StatusScreen(status: status).lines.contains { $0.hasSuffix(pin) })
    status.cutOff = [NodeID(3)]
    let lines = StatusScreen(status: status).lines
    #expect(lines.contains("outage   web at 10.0.0.80 is not held"))
    #expect(lines.contains { $0.hasPrefix("stale") })
    #expect(!lines.contains { $0.hasSuffix(pin) })
    #expect(lines[1].contains("n3 runs, but does not respond to its peers at 127.0.0.1:7393"))
  }

  @Test("the table shows each node's host, free space and worst problem")
  func columns() throws {
    var nodes = [node(1, role: .leader), node(2), node(3)]
    nodes[1].details = NodeProcessInfo()
    nodes[1].details?.host = "db2"
    nodes[1].details?.diskFreeBytes = 100 << 20
    let lines = StatusScreen(status: response(7381, term: 3, leader: 1, nodes).status).lines
    let row = try #require(lines.first { $0.hasPrefix("n2  ") })
    #expect(row.contains(NumberFormat.bytes(100 << 20)))
    #expect(row.split(separator: " ").suffix(2) == ["disk_low", "db2"])
  }

  @Test(
    "a usage error points to the subcommand's help",
    arguments: [
      ("member rm", "kvctl member remove --help"), ("nonsense", "kvctl --help"),
      ("--endpoints a:1 address remove", "kvctl address rm --help"), ("get ls", "kvctl get --help"),
    ])
  func help(line: String, expected: String) {
    #expect(ExitHandler.helpCommand(for: line.split(separator: " ").map(String.init)) == expected)
  }

  @Test(
    "rm and remove both work",
    arguments: ["member", "address", "balancer", "user", "role", "context"])
  func removal(group: String) throws {
    let types = try ["rm", "remove"].map { type(of: try Kvctl.parsed([group, $0, "3"])) }
    #expect(types[0] == types[1] && "\(types[0])" == "Remove")
  }

  @Test("one answer is shown as the server wrote it")
  func verbatim() {
    let one = response(7381, term: 3, leader: 1, [node(1), node(2)], document: "as it came")
    #expect(MergedClusterStatus([one])?.document == Array("as it came".utf8))
    #expect(MergedClusterStatus([]) == nil)
  }

  @Test("the response with a leader and the highest term wins")
  func newest() {
    let old = response(7381, term: 3, leader: 1, [node(1)])
    let new = response(7382, term: 4, leader: 2, [node(2)])
    let lost = response(7383, term: 9, leader: nil, [node(3)])
    #expect(MergedClusterStatus([old, new, lost])?.status.leader == NodeID(2))
    #expect(MergedClusterStatus([lost, old])?.status.leader == NodeID(1))
  }

  @Test("the leader's own response wins over that of a follower that reaches fewer nodes")
  func leaderFirst() {
    var follower = response(7382, term: 3, leader: 1, [node(1, reachable: false), node(2)])
    var leader = response(7381, term: 3, leader: 1, [node(1), node(2)])
    (follower.node, leader.node) = (NodeID(2), NodeID(1))
    #expect(MergedClusterStatus([follower, leader])?.status == leader.status)
  }

  @Test("a node that the leader cannot reach is shown from its own response")
  func merging() {
    let leader = response(
      7381, term: 3, leader: 1, [node(1), node(2, reachable: false, applied: 0)])
    let isolated = response(
      7382, term: 3, leader: nil, [node(1, reachable: false), node(2, applied: 7)])
    let view = MergedClusterStatus([leader, isolated])
    #expect(view?.status.nodes[1] == node(2, applied: 7))
    #expect(view?.status.cutOff == [NodeID(2)])
    #expect(view?.document == leader.document)
    var json = JSONWriter()
    view?.status.writeJSON(to: &json)
    let text = String(decoding: json.bytes, as: UTF8.self)
    #expect(text.contains(#""reachable":false"#) && text.contains(#""reachable_voters":1"#))
  }

  @Test("the screen shows the failure tolerance, the leader and the lag")
  func screen() {
    let status = response(
      7381, term: 3, leader: 1, [node(1, role: .leader), node(2, applied: 4), node(3)]
    )
    .status
    let text = StatusScreen(status: status).lines.joined(separator: "\n")
    #expect(text.contains("can lose 1 more"))
    #expect(text.contains("3 of 3 voters reachable, 2 needed"))
    #expect(text.contains("n1 at 127.0.0.1:7381"))
    let row = text.split(separator: "\n").first { $0.hasPrefix("n2") }
    #expect(row?.split(separator: " ").contains("6") == true)
  }

  @Test("lagging voters are given as the reason for zero failure tolerance")
  func straggler() {
    var status = response(7381, term: 3, leader: 1, [node(1, role: .leader), node(2), node(3)])
      .status
    #expect(!StatusScreen(status: status).lines[0].contains("lagging"))
    status.canLose = 0
    #expect(StatusScreen(status: status).lines[0].contains("cannot lose any more"))
    #expect(StatusScreen(status: status).lines[0].contains("2 needed, some are lagging"))
  }

  @Test("only a cluster with a leader is said to be upgrading", arguments: [1, nil] as [UInt64?])
  func upgrade(leader: UInt64?) {
    var status = response(7381, term: 3, leader: leader, [node(1)]).status
    status.level = .oldestLive
    let isShown = StatusScreen(status: status).lines.contains { $0.hasPrefix("upgrade") }
    #expect(isShown == (leader != nil))
  }

  @Test("states that differ at one index are pointed out")
  func difference() {
    let status = response(7381, term: 3, leader: 1, [node(1, hash: 1), node(2, hash: 2)]).status
    let lines = StatusScreen(status: status).lines
    #expect(lines.contains { $0.contains("n1 differs from n2") && $0.contains("kvctl wal verify") })
    #expect(lines.count { $0.contains("state_differs") } == 2)
  }

  @Test("without a quorum the screen says so first")
  func noQuorum() {
    let nodes = [node(1), node(2, reachable: false), node(3, reachable: false)]
    let status = response(7381, term: 3, leader: nil, nodes).status
    #expect(StatusScreen(status: status).lines[0].hasPrefix("no quorum"))
  }

  @Test("the screen fits 80 columns, and --wide adds the term, the applied index and the hash")
  func width() {
    let nodes = (UInt64(1)...3).map { id in
      var node = node(id, reachable: id < 3, applied: id == 1 ? 987_654_321 : 987_654_000)
      (node.clientAddress, node.pid) = ("192.168.100.10\(id):7379", 4_194_304)
      (node.keys, node.diskBytes) = (9_000_000, 1000 << 20)
      return node
    }
    let status = response(7381, term: 3, leader: 1, nodes).status
    let lines = StatusScreen(status: status).lines
    #expect(lines.allSatisfy { $0.count < 80 }, "\(lines)")
    let wide = StatusScreen(status: status, isWide: true).lines
    #expect(wide.contains { $0.contains("987,654,321") && $0.hasSuffix("0000000000000001") })
  }
}
