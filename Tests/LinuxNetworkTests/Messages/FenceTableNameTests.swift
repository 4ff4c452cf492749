import NetworkTypes
import Testing

@testable import LinuxNetwork

@Suite("Fence table names")
struct FenceTableNameTests {
  @Test("the address can be parsed from its table name")
  func roundTrip() throws {
    for text in ["10.77.0.100", "0.0.0.0", "255.1.2.3", "fd00::100", "::"] {
      let address = try #require(IPAddress(text))
      #expect(FenceRules.address(ofTable: FenceRules.table(of: address)) == address)
    }
  }

  @Test(
    "other tables are left alone",
    arguments: [
      "", "quoin_", "quoin", "filter", "quoin_0a4d006", "quoin_0a4d00640", "quoin_0A4D0064",
      "quoin_+a4d0064", "xquoin_0a4d0064", "quoin_0a4d00zz", "quoin_0a4d0064_old",
    ])
  func unrelatedTables(_ name: String) {
    #expect(FenceRules.address(ofTable: name) == nil)
  }
}
