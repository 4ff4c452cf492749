import Determinism
import NetworkTypes
import Testing

@testable import LinuxNetwork

@Suite("Fence table names")
struct FenceTableNameTests {
  @Test(
    "other tables are left alone",
    arguments: [
      "", "quoin_", "quoin", "filter", "quoin_0a4d006", "quoin_0a4d00640", "quoin_0A4D0064",
      "quoin_+a4d0064", "xquoin_0a4d0064", "quoin_0a4d00zz", "quoin_0a4d0064_old", "quoin_guard_",
      "quoin_guard_+7", "quoin_guard_07", "quoin_guard_7x",
    ])
  func unrelatedTables(_ name: String) {
    #expect(GuardID(table: name) == nil)
  }

  @Test("only a privileged netfilter socket proves that a guard runs")
  func liveness() {
    let listing =
      "sk Eth Pid Groups\n0 12  7   00000040 0\n0 12  8   00000000 0\n0 0   9   00000040 0"
    #expect(GuardID.running(in: listing) == [GuardID(port: 7)])
  }

  @Test("random text is accepted only as the exact name of what it yields")
  func randomText() {
    var random = SeededRandom(seed: 29)
    let parts = ["guard_", "0a4d", "12", "40", "0", " ", "\n", "+", "é", "F"]
    for _ in 0..<5000 {
      let name = "quoin_" + (0..<random.below(9)).map { _ in parts[Int(random.below(10))] }.joined()
      if let id = GuardID(table: name) { #expect(id.table == name) }
      #expect(GuardID.running(in: name).count <= 1)
    }
  }
}
