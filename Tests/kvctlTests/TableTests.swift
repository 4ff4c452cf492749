import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueClient
@testable import kvctl

@Suite("Table layout")
struct TableTests {
  @Test("on a narrow terminal the last column goes on in the next line, and a long word is cut")
  func wrapping() {
    var table = Table([("NODE", .right), ("STATE", .left)])
    table.add(["1", "healthy, 2 failing (nobody answers)"])
    table.add(["2", "dfb587da36d67cb4dfb587da36d67cb4"])
    #expect(
      table.lines(width: 26) == [
        "NODE  STATE", "   1  healthy, 2 failing", "      (nobody answers)",
        "   2  dfb587da36d67cb4dfb…",
      ])
    #expect(table.lines(width: nil).count == 3)
    #expect(table.lines(width: 5).count == 3)
  }

  @Test("long text columns move below their rows on a narrow terminal, and lose nothing")
  func longColumns() {
    let host = "quoin-0.quoin.production.svc.cluster.local"
    var table = Table([("NODE", .left), ("PEERS", .left), ("CLIENTS", .left), ("LAG", .right)])
    table.add(["n1", "\(host):7380", "\(host):7379", "0"])
    #expect(
      table.lines(width: 79) == [
        "NODE  CLIENTS" + String(repeating: " ", count: 42) + "LAG", "n1    \(host):7379    0",
        "  PEERS: \(host):7380",
      ])
    #expect(table.lines(width: nil).count == 2)
  }

  @Test("a long first cell gets a line of its own")
  func longFirstCell() {
    let key = String(repeating: "k", count: 78)
    var table = Table([("KEY", .left), ("VERSION", .right)])
    table.add([key, "1"])
    table.add(["a", "2"])
    #expect(table.lines(width: 79) == ["KEY  VERSION", key, "           1", "a          2"])
  }

  @Test("member ls fits 80 columns, and --wide adds the disk ID")
  func members() {
    let member = MembershipResponse.Member(
      id: NodeID(12), memberStatus: .joining, peerAddress: "192.168.100.101:7380",
      clientAddress: "192.168.100.101:7379", disk: DiskIncarnation(.max), lag: 1_234_567,
      replaces: NodeID(11))
    var report = MemberReport(
      membership: MembershipResponse(
        members: [member], isJoint: false, isCommitted: true, leader: NodeID(1)), document: [])
    #expect(report.lines.allSatisfy { $0.count < 80 })
    report.isWide = true
    #expect(report.lines[1].contains("\(member.disk)"))
  }

  @Test("address ls and address history fit 80 columns, and unhealthy nodes are explained")
  func addresses() {
    var address = ServiceAddressList.Address()
    (address.address, address.name, address.policy) = (
      "192.168.100.150", "postgres-primary", .follow
    )
    (address.holder, address.since) = (NodeID(1), LogTime(milliseconds: 0))
    address.reason = .unhealthy
    let nodes = (1...5).map { id in
      var health = ServiceAddressList.Health()
      (health.address, health.state) = (address.address, id == 5 ? .failing : .healthy)
      health.remark = id == 5 ? "status 503\u{1b}" : ""
      var node = ServiceAddressList.Node()
      (node.id, node.health) = (NodeID(UInt64(id)), [health])
      return node
    }
    let lines = ServiceAddressList(addresses: [address], nodes: nodes)
      .lines(at: LogTime(milliseconds: 100 * 3_600_000))
    #expect(lines[1].contains("4d4h") && lines[1].hasSuffix("1,2,3,4"))
    #expect(lines.last == #"192.168.100.150 on node 5: failing (status 503\x1b)"#)
    #expect((lines + ServiceAddressList.history(of: [address]).lines).allSatisfy { $0.count < 80 })
  }

  @Test("a condition names its state once, and downtime has a unit")
  func conditionAndDowntime() {
    var address = ServiceAddressList.Address()
    (address.holder, address.since) = (NodeID(1), LogTime(milliseconds: 0))
    address.condition = ServiceAddressCondition(.down, "is down on its holder, node 1")
    address.downtime = .milliseconds(1800)
    let list = ServiceAddressList(addresses: [address], nodes: [])
    #expect(list.summary(of: address) == "down on its holder, node 1")
    #expect(ServiceAddressList.history(of: [address]).lines[1].hasSuffix(" 1800ms"))
  }

  @Test("balancer ls wraps a long list of backends")
  func backends() {
    let backends = (101...120).map { "192.168.100.\($0):8080=2" }
    let lines = BalancerReport.field("backends", backends.joined(separator: ","))
    #expect(lines.allSatisfy { $0.count < 80 })
    #expect(backends.allSatisfy { backend in lines.contains { $0.contains(backend) } })
  }
}
