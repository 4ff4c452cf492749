import GuardCore
import NetworkTypes
import Testing

@testable import AddressGuard
@testable import vipguard

@Suite("The command line of vipguard")
struct FlagsTests {
  private func mode(_ arguments: String...) throws -> CommandLineOptions.RunMode {
    try CommandLineOptions(["vipguard"] + arguments).mode
  }

  @Test("names a socket and, if it is not root, a user")
  func serve() throws {
    #expect(try mode("--socket", "/run/g") == .serve(socket: "/run/g", GuardSettings()))
    #expect(
      try mode("--uid", "65534", "--socket", "/run/g")
        == .serve(socket: "/run/g", GuardSettings(user: 65534)))
    #expect(
      try mode("--socket", "/run/g", "--uid", "root")
        == .serve(socket: "/run/g", GuardSettings()))
    #expect(try mode("--clean") == .clean([]))
    let address = try #require(IPAddress("fd00::1"))
    #expect(try mode("--clean", "fd00::1") == .clean([address]))
    #expect(try mode("--socket", "/run/g", "--help") == .help)
  }

  @Test("removes all pins only if told to")
  func unpin() throws {
    let address = try #require(IPAddress("fd00::1"))
    #expect(try mode("--unpin", "all") == .unpin(nil, socket: "/run/quoin/vipguard.sock"))
    #expect(try mode("--socket", "/g", "--unpin", "fd00::1") == .unpin([address], socket: "/g"))
    #expect(throws: SystemError.self) { try mode("--unpin") }
    #expect(throws: SystemError.self) { try mode("--unpin", "web") }
  }

  @Test("limits the VIP, and names the sysctls to keep")
  func limits() throws {
    let network = try #require(IPNetwork("10.0.0.0/8"))
    #expect(
      try mode("--socket", "/g", "--vip-networks", "10.0.0.0/8", "--forwarding", "ipv4,ipv6")
        == .serve(socket: "/g", GuardSettings(vipNetworks: [network], forwarding: [.v4, .v6])))
    #expect(
      try mode("--socket", "/g", "--vip-networks", "none", "--negative-control")
        == .serve(socket: "/g", GuardSettings(vipNetworks: [], enforcesLeases: false)))
  }

  @Test(
    "anything else is refused",
    arguments: [
      [], ["--socket"], ["--socket", ""], ["--uid", "1"],
      ["--socket", "/g", "--uid", "no-such-user"],
      ["--socket", "/g", "--uid", "-1"], ["--socket", "/g", "--uid", "4294967295"],
      ["--clean", "--socket", "/g"], ["--clean", "10.0.0.256"], ["10.0.0.1"], ["stray"],
      ["--sockets", "/g"], ["--socket", "/g", "--forwarding", "ipv5"],
      ["--socket", "/g", "--vip-networks", "none,10.0.0.0/8"],
    ])
  func invalidArguments(_ arguments: [String]) {
    #expect(throws: SystemError.self) { try CommandLineOptions(["vipguard"] + arguments) }
  }
}
