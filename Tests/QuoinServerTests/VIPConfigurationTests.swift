import Determinism
import NetworkTypes
import RaftCore
import Testing

@testable import QuoinServer

@Suite("VIP configuration")
struct VIPConfigurationTests {
  private func load(_ arguments: String...) throws -> NodeConfiguration {
    try NodeConfiguration.load(
      [
        "kvnode", "--node-id", "1", "--node-data", "/tmp/a", "--listen-client", "10.77.0.11:7379",
        "--listen-peer", "10.77.0.11:7380",
      ] + arguments, environment: [:])
  }

  private func errorMessage(
    _ arguments: [String], client: String = "10.77.0.11:7379"
  ) -> String {
    do {
      _ = try NodeConfiguration.load(
        [
          "kvnode", "--node-id", "1", "--node-data", "/tmp/a", "--listen-client", client,
          "--listen-peer", "10.77.0.11:7380",
        ] + arguments, environment: [:])
      return "nothing"
    } catch {
      return "\(error)"
    }
  }

  @Test("interface mode takes an address and an interface, and defaults to the client port")
  func interface() throws {
    let configuration = try load(
      "--vip-mode", "interface", "--vip-address", "10.77.0.100/32", "--vip-interface", "eth0")
    let address = try #require(IPAddress("10.77.0.100"))
    #expect(
      configuration.virtualAddress
        == .interface(
          .init(addresses: [address], port: 7379), name: "eth0",
          guardSocket: "/run/quoin/vipguard.sock"))
    #expect(configuration.virtualAddress.text == "10.77.0.100:7379")
  }

  @Test("several addresses, another port, another guard")
  func several() throws {
    let configuration = try load(
      "--vip-mode", "interface", "--vip-address", "10.77.0.100, fd77::100/128",
      "--vip-interface", "br-lan", "--vip-port", "80", "--vip-guard", "/tmp/g.sock")
    guard case .interface(let binding, "br-lan", "/tmp/g.sock") = configuration.virtualAddress
    else {
      Issue.record("read as \(configuration.virtualAddress)")
      return
    }
    #expect(binding.endpoints.map(\.description) == ["10.77.0.100:80", "[fd77::100]:80"])
  }

  @Test("a list in the file")
  func list() throws {
    let file = try TemporaryFile(
      """
      vip:
        mode: interface
        interface: eth0
        address: [10.77.0.100/32, "fd77::100/128"]
      """)
    let configuration = try load("--config", file.path)
    withExtendedLifetime(file) {}
    guard case .interface(let binding, _, _) = configuration.virtualAddress else {
      Issue.record("read as \(configuration.virtualAddress)")
      return
    }
    #expect(binding.addresses.map(\.description) == ["10.77.0.100", "fd77::100"])
  }

  @Test("command mode takes an address and a program")
  func command() throws {
    let configuration = try load(
      "--vip-mode", "command", "--vip-address", "203.0.113.7/32", "--vip-command", "/bin/true")
    let address = try #require(IPAddress("203.0.113.7"))
    #expect(
      configuration.virtualAddress
        == .command(.init(addresses: [address], port: 7379), program: "/bin/true"))
  }

  private static let interface = ["--vip-mode", "interface", "--vip-interface", "eth0"]

  @Test(
    "an invalid value is rejected, and the error names what is expected",
    arguments: [
      (["--vip-address", "10.77.0.100/24"], "/32: a single address, not a network"),
      (["--vip-address", "fd77::1/64"], "/128: a single address"),
      (["--vip-address", "10.77.0.100:7379"], "such as 10.77.0.100/32"),
      (["--vip-address", "10.77.0.100,fd77::1/64"], "/128: a single address"),
      (["--vip-address", "10.77.0.100,10.77.0.100"], "without duplicate addresses"),
      (["--vip-address", "127.0.0.1/32"], "an address that other hosts can reach"),
      (["--vip-address", "224.0.0.18/32"], "an address that other hosts can reach"),
      (["--vip-address", "0.0.0.0/32"], "an address that other hosts can reach"),
      (["--vip-address", "10.77.0.100", "--vip-port", "0"], "a port from 1"),
      (["--vip-address", "10.77.0.11"], "is the VIP: use this node's own"),
    ])
  func unusable(_ arguments: [String], _ expected: String) {
    #expect(errorMessage(Self.interface + arguments).contains(expected))
  }

  @Test("a missing interface or program is named; a relative program is refused")
  func missing() {
    let address = ["--vip-address", "10.77.0.100"]
    #expect(errorMessage(["--vip-mode", "interface"] + address).contains("vip.interface"))
    #expect(errorMessage(["--vip-mode", "command"] + address).contains("vip.command"))
    let blank = ["--vip-mode", "interface", "--vip-interface", "eth 0"]
    #expect(errorMessage(blank + address).contains("the name of an interface"))
    let relative = ["--vip-mode", "command", "--vip-command", "move"]
    #expect(errorMessage(relative + address).contains("absolute path"))
  }

  @Test("a wildcard client address conflicts with the VIP only on the same port")
  func wildcard() {
    let arguments = Self.interface + ["--vip-address", "10.77.0.100"]
    #expect(
      errorMessage(arguments, client: "0.0.0.0:7379")
        .contains("listen.client and vip.address conflict"))
    #expect(errorMessage(arguments + ["--vip-port", "80"], client: "[::]:7379") == "nothing")
  }

  @Test("the kernel's lifetime outlasts a lease that is renewed at a third of it")
  func lifetime() {
    for (settings, seconds) in [(Settings.lan, 2), (.lanFast, 2), (.wan, 3)] as [(Settings, UInt8)]
    {
      let lifetime = VIPConfiguration.lifetime(settings)
      #expect(lifetime == seconds)
      #expect(settings.minElectionTimeout.nanoseconds <= UInt64(lifetime) * 1_000_000_000 * 2 / 3)
    }
  }
}
