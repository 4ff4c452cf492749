import ClusterHarness
import Glibc
import KeyValueClient
import Synchronization
import Testing

/// A vipguard for each node of a cluster, each on a host of its own, with a pinned address and a
/// balancer. The nodes stay on the loopback interface, and reach the guards through their sockets.
final class AddressHosts: Sendable {
  private static let pinned = "10.77.0.50"
  private static let balancer = "10.77.0.51"

  private let cluster: Cluster
  private let hosts: [NetworkHost]
  private let guards = Mutex<[Int: ChildProcess]>([:])
  /// The node that has the pin, and the definitions, once they exist.
  private let expected = Mutex<(holder: Int, definitions: String)?>(nil)

  init(of cluster: Cluster) async throws {
    self.cluster = cluster
    var hosts: [NetworkHost] = []
    for id in cluster.ids { hosts.append(try await NetworkHost(id, beside: cluster)) }
    self.hosts = hosts
  }

  private func socket(_ id: Int) -> String { "\(cluster.scratch.path)/guard\(id)" }

  /// The flags with which a node uses its host.
  func flags(_ id: Int) -> [String] {
    ["--vip-guard", socket(id), "--addresses-networks", NetworkHost.network]
  }

  /// Starts a node's vipguard, after stopping the one that runs.
  func startGuard(_ id: Int, program: String) async throws {
    if let running = guards.withLock({ $0[id] }) {
      running.signal(SIGTERM)
      #expect(try await running.waitForExit() == .exit(0))
    }
    try await expectPinStays()
    let started = try hosts[id - 1].launch([
      program, "--socket", socket(id), "--networks", NetworkHost.network,
    ])
    guards.withLock { $0[id] = started.process }
  }

  /// Defines the balancer and the pinned address with the given kvctl.
  func define(with kvctl: String) async throws {
    func run(_ line: String) async throws -> Cluster.CommandResult {
      try await cluster.run(
        kvctl, line.split(separator: " ").map(String.init) + cluster.clientFlags)
    }
    for line in [
      "address add \(Self.pinned) --name db",
      "balancer add shop \(Self.balancer):80 --backends 10.77.0.8:81,10.77.0.9:81=2 "
        + "--backend-check none --affinity client", "balancer drain shop 10.77.0.9:81",
    ] {
      let result = try await run(line)
      try #require(result.code == 0, "\(line): \(result.errors)")
    }
    _ = try await waitUntilServed()
    let pin = try await run("address pin db --timeout 30s")
    try #require(pin.code == 0, "\(pin.errors)")
    let holder = try await waitUntilServed().address("db").holder
    let found = (Int(try #require(holder).number), try await definitions())
    expected.withLock { $0 = found }
  }

  /// Checks that the pinned address is on its host, whatever runs there, and on no other.
  func expectPinStays() async throws {
    guard let holder = expected.withLock({ $0?.holder }) else { return }
    #expect(try await holders(of: Self.pinned) == [holder])
  }

  /// Checks that the cluster still knows the pin and the definitions, and that exactly one host
  /// forwards to the balancer's backend.
  func expectServing() async throws {
    guard let (holder, defined) = expected.withLock({ $0 }) else { return }
    // A restarted holder confirms its pin one report after it serves the address.
    let db = try await eventually("the pin is confirmed") {
      let db = try await waitUntilServed().address("db")
      return db.pin == .unconfirmed ? nil : db
    }
    #expect(db.pin == .pinned && db.holder?.number == UInt64(holder))
    try await expectPinStays()
    #expect(try await definitions() == defined)
    _ = try await eventually("one host has the balancer") { () -> Bool? in
      let found = try await holders(of: Self.balancer)
      guard found.count == 1 else { return nil }
      let rules = try await hosts[found[0] - 1].run(["nft", "list", "ruleset"])
      return rules.output.contains("10.77.0.8") ? true : nil
    }
  }

  /// Ends the pin, and checks that the address can move again.
  func unpinAndMove() async throws {
    let target = try #require(expected.withLock { $0?.holder }) % cluster.count + 1
    expected.withLock { $0 = nil }
    let unpinned = try await cluster.ctl("address", "unpin", "db", "--timeout", "30s")
    #expect(unpinned.code == 0, "\(unpinned.errors)")
    let moved = try await cluster.ctl(
      "address", "move", "db", "--to", "\(target)", "--timeout", "30s")
    #expect(moved.code == 0, "\(moved.errors)")
    _ = try await eventually("the address has moved") {
      try await holders(of: Self.pinned) == [target] ? true : nil
    }
  }

  private func definitions() async throws -> String {
    let list = try await cluster.client.serviceAddresses()
    return try list.addresses.map { try #require($0.definition).json() }.joined()
  }

  private func holders(of address: String) async throws -> [Int] {
    var found: [Int] = []
    for id in cluster.ids where try await hosts[id - 1].has(address) { found.append(id) }
    return found
  }

  private func waitUntilServed() async throws -> ServiceAddressList {
    try await eventually("both addresses are served") {
      let list = try await cluster.client.serviceAddresses()
      return list.addresses.count { $0.condition?.state == .serving } == 2 ? list : nil
    }
  }
}
