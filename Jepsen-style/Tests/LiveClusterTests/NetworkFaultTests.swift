import Faults
import RaftTypes
import Testing

@testable import LiveCluster

@Suite("Network faults")
struct NetworkFaultTests {
  private let path = NetworkPath(from: NodeID(1), to: NodeID(2))

  @Test("overlapping faults on a path add up and end independently")
  func overlap() {
    var table = LinkImpairmentTable()
    let cut = table.begin(.with { $0.isCut = true }, on: [path])
    let slow = table.begin(.with { $0.delay = 10 }, on: [path])
    _ = table.begin(.with { $0.delay = 5 }, on: [path])
    #expect(table.impairment(on: path).isCut && table.impairment(on: path).delay == 15)
    #expect(table.end(cut) == [path])
    #expect(!table.impairment(on: path).isCut)
    _ = table.end(slow)
    #expect(table.impairment(on: path) == .with { $0.delay = 5 })
    #expect(table.impairment(on: NetworkPath(from: NodeID(2), to: NodeID(1))) == .none)
  }

  @Test("packet rules drop what comes from a cut node, and only from there")
  func rules() {
    let script = NftablesRules.script([
      (NodeID(2), "198.18.0.2", .with { $0.isCut = true }), (NodeID(3), "198.18.0.3", .none),
    ])
    #expect(script.contains("ip saddr 198.18.0.2 counter name cut2 drop"))
    #expect(!script.contains("ip saddr 198.18.0.3"))
  }

  @Test("the counters of nft are read")
  func counters() {
    let listing = """
      table inet qlive {
      \tcounter cut2 {
      \t\tpackets 12 bytes 720
      \t}
      \tcounter loss2 {
      \t\tpackets 0 bytes 0
      \t}
      }
      """
    #expect(NftablesRules.packets(listing) == ["cut2": 12, "loss2": 0])
  }

  @Test("a node belongs to one fault at a time, and a majority of disks stays whole")
  func reservations() {
    let reservations = FaultTargetReservations(maxDamaged: 1)
    #expect(reservations.claim([NodeID(1), NodeID(2)]))
    #expect(!reservations.claim([NodeID(2), NodeID(3)]))
    #expect(reservations.claim([NodeID(3)]))
    reservations.release([NodeID(1), NodeID(2)])
    #expect(reservations.claim([NodeID(2)]))
    #expect(reservations.markDamaged(NodeID(1)) && reservations.markDamaged(NodeID(1)))
    #expect(!reservations.markDamaged(NodeID(2)))
    reservations.markRepaired(NodeID(1))
    #expect(reservations.markDamaged(NodeID(2)))
  }

  @Test("the second of the day is read from a Date header")
  func date() {
    #expect(HTTPDateHeader.secondOfDay("sun, 06 nov 1994 08:49:37 gmt") == 31_777)
    #expect(HTTPDateHeader.secondOfDay("never") == nil)
  }
}
