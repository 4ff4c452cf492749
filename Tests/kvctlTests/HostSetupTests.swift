import ClientProtocol
import Determinism
import Glibc
import LinuxNetwork
import NetworkTypes
import NodeConfig
import PosixStorage
import RaftTypes
import Testing

@testable import ClusterAdmin

/// The drills `host` and `permissions` of `scripts/trials/runbook` apply these files to a kernel.
@Suite("The files that kvctl setup writes for addresses")
struct HostSetupTests {
  @Test("a standby is told only the flags that it lacks, for addresses that it may hold")
  func standbyFlags() throws {
    var service = ServiceAddress(try #require(IPAddress("203.0.113.1")), name: "a", policy: .spread)
    service.nodes = [NodeID(1)]
    service.options.unit = ManagedSystemdUnit("web.service", stopSeconds: 3)
    var permissions = StandbyRequirements.Permissions(networks: [])
    func flags(_ node: UInt64) -> [String] {
      StandbyRequirements(of: NodeID(node), for: [service]).flags(beyond: permissions)
    }
    #expect(flags(1) == ["--networks", "203.0.113.1/32", "--unit", "web.service"])
    #expect(flags(2).isEmpty)
    permissions.networks = [try #require(IPNetwork("203.0.113.0/24"))]
    permissions.units = ["web.service"]
    #expect(flags(1).isEmpty)
  }

  @Test("the routing filter's arguments are rejected, or survive a round trip")
  func routingArguments() {
    let families = ["ipv4", "ipv6,ipv4", "", "ipv4,ipv4", "ip"]
    let names = ["eth0.5", "fifteen-letters", "", "sixteen-letters!", "a b", "%i", "--uid"]
    for (first, family) in families.enumerated() {
      for (second, name) in names.enumerated() {
        let filter = RoutingFilter(arguments: [family, name])
        #expect((filter != nil) == (first < 2 && second < 2))
        #expect(RoutingFilter(arguments: filter?.arguments ?? []) == filter)
      }
    }
  }

  private func plan(_ interfaces: [(String, Int, Bool)], after text: String = "") -> ForwardingPlan
  {
    ForwardingPlan(
      ipv6: interfaces.map { .init(name: $0, acceptRA: $1, isForwarding: $2) },
      previous: SysctlFile(text: text))
  }

  private func environment(_ settings: [String: String]) throws -> GuardEnvironmentFile {
    try GuardEnvironmentFile(ConfigurationValues(file: nil, settings: settings))
  }

  @Test("only interfaces that accept advertisements get accept_ra 2, before forwarding")
  func acceptRA() {
    let first = plan([("default", 1, false), ("e.5", 1, false), ("off", 0, false), ("r", 1, true)])
    #expect(
      first.text.split(separator: "\n").filter { $0.contains("/ipv6/") } == [
        "-net/ipv6/conf/default/accept_ra = 2", "-net/ipv6/conf/e.5/accept_ra = 2",
        "-net/ipv6/conf/r/accept_ra = 1", "net/ipv6/conf/all/forwarding = 1",
      ])
    let later = [("default", 2, true), ("e.5", 1, true), ("off", 0, true), ("r", 1, true)]
    #expect(plan(later, after: first.text).text == first.text)
  }

  @Test("a router keeps ignoring advertisements, unless 1b4cc6d's setup made it one")
  func router() {
    let interfaces = [("default", 1, true), ("eth0", 1, true)]
    #expect(plan(interfaces).interfaces.isEmpty)
    #expect(plan(interfaces, after: plan(interfaces).text).interfaces.isEmpty)
    let repaired = plan(interfaces, after: "net/ipv6/conf/all/forwarding = 1\n")
    #expect(repaired.interfaces.map(\.acceptRA) == [2, 2])
  }

  @Test("sysctl files are read in both notations")
  func notations() {
    let text = "# a = 1\n; b = 1\n net.e/5.x=1\r\n-net/e.6/x = 0\n/net/e.6/x = 2\nc = text\n"
    #expect(SysctlFile(text: text).values == ["net/e.5/x": 1, "net/e.6/x": 2])
  }

  @Test("random lines and interface names never hide or add a forwarding sysctl")
  func fuzz() {
    var random = SeededRandom(seed: 5)
    func text(_ alphabet: String) -> String {
      String((0..<15).map { _ in Array(alphabet)[Int(random.below(UInt64(alphabet.count)))] })
    }
    for _ in 0..<500 {
      let written = plan([(text("abc012.-#;=*"), 1, false)]).text
      let file = SysctlFile(text: text("a1./-=#; \né") + "\n" + written)
      #expect(ForwardingPlan.families(in: file) == [.v4, .v6])
      #expect(ForwardingPlan.families(in: SysctlFile(text: text("a1./-=#; \né"))).isEmpty)
    }
  }

  @Test("vipguard's newer options have their own variable")
  func guardOptions() throws {
    let file = try environment([
      "addresses.networks": "10.0.0.0/24", "vip.mode": "interface",
      "vip.address": "10.0.0.100/32, fd00::1/64",
    ])
    #expect(
      file.text(forwarding: [.v4, .v6]).split(separator: "\n").dropFirst() == [
        "VIPGUARD_OPTIONS=--networks 10.0.0.0/24",
        "VIPGUARD_PERMISSIONS=--vip-networks 10.0.0.0/24,fd00::1/128 --forwarding ipv4,ipv6",
      ])
    let unguarded = try environment(["vip.mode": "command", "vip.address": "10.0.0.100"])
    #expect(unguarded.text(forwarding: []).hasSuffix("=--vip-networks none\n"))
    #expect(throws: (any Error).self) { try environment(["addresses.networks": "::/0 --uid 0"]) }
  }

  @Test("a file is untrusted if a directory on its path, or on a link's, is writable")
  func permissions() throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let (root, other) = (directory.path + "/c", getuid() + 1)
    for name in ["", "a", "a/b"] { try #require(mkdir("\(root)/\(name)", 0o755) == 0) }
    try #require(symlink("a/b", root + "/link") == 0)
    let file = root + "/link/node.yaml"
    #expect(PathPermissions.componentWritable(by: other, in: file) == nil)
    #expect(PathPermissions.componentWritable(by: getuid(), in: file)?.hasSuffix("/a/b") == true)
    chmod(root + "/a", 0o775)
    #expect(PathPermissions.componentWritable(by: other, in: file)?.hasSuffix("/a") == true)
  }

  @Test("a new host denies what root has not allowed, and an earlier one keeps what it has")
  func restrictions() throws {
    func rerun(_ old: String?, balancer: Bool = false, local: Bool? = nil) throws -> String {
      let denied = GuardEnvironmentFile.denied(
        after: old, hasBalancer: balancer, allowsLocalBackends: local)
      return try environment([:]).text(forwarding: [], denying: denied)
    }
    let (fresh, released) = (try rerun(nil), try environment([:]).text(forwarding: []))
    #expect(fresh.hasSuffix("VIPGUARD_RESTRICTIONS=--deny direct,local-backends\n"))
    #expect(try rerun(fresh) == fresh && rerun(released) == released)
    #expect(try rerun(fresh, balancer: true).hasSuffix("=--deny local-backends\n"))
    #expect(try rerun(fresh, local: true).hasSuffix("=--deny direct\n"))
    #expect(try rerun(released, local: false).hasSuffix("=--deny local-backends\n"))
  }
}
