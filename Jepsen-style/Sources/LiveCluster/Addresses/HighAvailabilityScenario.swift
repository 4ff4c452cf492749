internal import ClientProtocol
internal import Glibc
internal import KeyValueClient

/// Configures each high-availability topology on five test hosts, as an operator would, and injects
/// failures.
package struct HighAvailabilityScenario {
  package static let watchedAddressCount = 5

  private let lab: ServiceAddressTestHarness
  private let firstAddress = ServiceAddressTestHarness.addresses(1)[0]
  private static let check = "--interval 200ms --fall 2 --check"
  private static let service = "127.0.0.1:\(TestBackendHTTPServer.port)"

  package init(_ lab: ServiceAddressTestHarness) { self.lab = lab }

  /// Tests one topology. The cluster has no service addresses before or after the call.
  package func run(_ kind: HighAvailabilityTopology) async throws {
    lab.emit(kind.rawValue)
    switch kind {
    case .activePassive: try await activePassive()
    case .activeActive: try await activeActive()
    case .pool: try await pool()
    case .loadBalancing: try await loadBalancing()
    case .database: try await database()
    case .application: try await application()
    case .kubernetes: try await kubernetes()
    case .hooks: try await hooks()
    case .learner: try await learner()
    case .group: try await group()
    }
    for entry in try await lab.client.serviceAddresses().addresses {
      try await lab.client.removeServiceAddress(entry.address)
    }
    // The next topology reuses the same addresses, so wait until the nodes' old health reports for
    // those addresses have expired. A report lasts half as long as a sublease (a node's
    // time-limited permission to hold an address).
    try await lab.wait("no address and no report is left") {
      let table = try await lab.client.serviceAddresses()
      return table.addresses.isEmpty
        && table.nodes.allSatisfy { $0.sinceLastReport ?? .seconds(9) > lab.lab.plan.sublease / 2 }
        && ServiceAddressTestHarness.addresses(Self.watchedAddressCount).allSatisfy {
          lab.observer.holder(of: $0) == nil
        }
    }
    try lab.requireSingleHolders()
  }

  // MARK: Steps

  @discardableResult
  private func add(_ count: Int, _ options: String) throws -> [String] {
    for address in ServiceAddressTestHarness.addresses(count) {
      try lab.kvctl("address add \(address) \(options)")
    }
    return ServiceAddressTestHarness.addresses(count)
  }

  private func expectEventually(_ expectation: String, _ condition: () async throws -> Bool)
    async throws
  {
    try await lab.wait(expectation, until: condition)
    lab.emit("  ok: \(expectation)")
  }

  /// Checks that `condition` stays true for twice the duration of a sublease (a node's time-limited
  /// permission to hold an address).
  private func expectStable(_ expectation: String, _ condition: () async -> Bool) async throws {
    for _ in 0..<20 {
      try lab.require(expectation, await condition())
      try await Task.sleep(for: lab.lab.plan.sublease / 10)
    }
    lab.emit("  ok: \(expectation)")
  }

  private var holder: Int? { lab.observer.holder(of: firstAddress) }

  private func holder(except hosts: [Int]) async throws -> Int {
    try await lab.holders(of: [firstAddress], except: hosts)[firstAddress] ?? 0
  }

  /// Waits until `host` answers both the observer's pings and a client's HTTP request to the first
  /// service address.
  private func expectServing(_ host: Int, _ when: String) async throws {
    try await expectEventually("\(when): node \(host) serves \(firstAddress)") {
      holder == host ? await lab.server(firstAddress) == host : false
    }
  }

  // MARK: Topologies

  private func activePassive() async throws {
    try add(1, "--name db --nodes 1,2")
    try await expectServing(1, "at first")
    try await lab.withFaults([(1, .killed)]) { _ in try await expectServing(2, "node 1 is killed") }
    try await lab.settle()
    try await expectStable("node 1 is back, and nothing moves") { holder == 2 }
    try lab.kvctl("node drain 2")
    try await expectServing(1, "node 2 is drained")
    try lab.kvctl("node undrain 2")
    try lab.kvctl("address history db")
  }

  private func activeActive() async throws {
    let addresses = try add(5, "--name web")
    let before = try await lab.holders(of: addresses)
    try lab.require("each node has one address", Set(before.values).count == 5)
    var connections: [TestBackendConnection] = []
    for address in addresses.dropFirst() {
      connections.append(await TestBackendConnection(to: address))
    }
    let victim = try await holder(except: [])
    try await lab.withFaults([(victim, .killed)]) { _ in
      try await expectServing(try await holder(except: [victim]), "node \(victim) is killed")
      try await expectStable("connections to the other four addresses survive") {
        for connection in connections where await connection.get() == nil { return false }
        return true
      }
    }
  }

  /// Tests a pool of three active nodes, each with one address, and two standby nodes. Also checks
  /// how many node failures the cluster reports that the pool can tolerate.
  private func pool() async throws {
    let addresses = try add(3, "--name workers --policy pool")
    func tolerates(_ count: UInt64) async -> Bool {
      let table = try? await lab.client.serviceAddresses()
      return table?.addresses.allSatisfy { $0.toleratedFailures == count } ?? false
    }
    var dead: [Int] = []
    for spare: UInt64 in [2, 1, 0] {
      let holders = try await lab.holders(of: addresses, except: dead)
      try lab.require("three nodes hold one address each", Set(holders.values).count == 3)
      for (address, host) in holders {
        try await lab.wait("a client reaches \(address)") { await lab.server(address) == host }
      }
      try await expectEventually("the pool tolerates \(spare) more failures") {
        await tolerates(spare)
      }
      try lab.kvctl("address ls")
      dead.append(try await holder(except: dead))
      lab.lab.node(dead[dead.count - 1])?.killAndWait()
    }
    try await lab.wait("the address is released") { holder == nil }
    try await expectStable("after a third failure, nobody takes the address") { holder == nil }
    try lab.lab.up()
    try await lab.settle()
    try await expectEventually("all are back, and the pool tolerates 2 failures") {
      await tolerates(2)
    }
  }

  private func loadBalancing() async throws {
    let addresses = try add(3, "--name web \(Self.check) http://\(Self.service)/health")
    try await lab.holders(of: addresses)
    let output = lab.lab.hostDirectory(1) + "/endpoints"
    let watch = try ChildProcess(
      lab.kvctlCommand("endpoints web --watch"), log: output, group: lab.reaper.group)
    defer { watch.killAndWait() }
    func expectListed(_ expected: some Sequence<String>) async throws {
      let line = expected.joined(separator: " ")
      try await expectEventually("kvctl endpoints --watch prints \(line)") {
        TextFile.read(output).split(separator: "\n").last == line[...]
      }
    }
    try await expectListed(addresses)
    let victim = try await holder(except: [])
    try await lab.withFaults([(victim, .sick)]) { _ in
      let after = try await lab.holders(of: addresses, except: [victim])
      try await expectServing(after[firstAddress] ?? 0, "the service of node \(victim) fails")
      try lab.require("the addresses are on three nodes", Set(after.values).count == 3)
    }
    try lab.kvctl("address rm \(firstAddress)")
    try await expectListed(addresses.dropFirst())
  }

  private func database() async throws {
    try add(1, "--name db --policy follow \(Self.check) http://\(Self.service)/primary")
    // Wait until the cluster has finished checking that no other host uses the new address.
    try await Task.sleep(for: .seconds(5))
    try await expectStable("without a primary there is no holder") { holder == nil }
    for host in [3, 5] {
      try TextFile.write("", to: lab.lab.hostDirectory(host) + "/primary")
      try await expectServing(host, "database \(host) is promoted")
      unlink(lab.lab.hostDirectory(host) + "/primary")
      try await expectEventually("it is demoted: nobody holds the address") { holder == nil }
    }
  }

  /// Tests failover of one address between application servers that store their sessions in the
  /// cluster.
  private func application() async throws {
    try add(1, "--name shop \(Self.check) tcp://\(Self.service)")
    let victim = try await holder(except: [])
    try await expectServing(victim, "at first")
    try await expectEventually("a session is stored") {
      await TestBackendConnection(to: firstAddress).get("/session/cart/tea") != nil
    }
    try await lab.withFaults([(victim, .killed)]) { _ in
      try await expectServing(try await holder(except: [victim]), "node \(victim) is killed")
      try await expectEventually("the new holder has the session") {
        await TestBackendConnection(to: firstAddress).get("/session/cart") == "tea"
      }
    }
  }

  /// Tests a Kubernetes control plane address, whose health check uses HTTPS with an untrusted
  /// certificate.
  private func kubernetes() async throws {
    let target = "https://127.0.0.1:\(TestBackendHTTPServer.securePort)/health"
    try add(1, "--name control-plane --nodes 1,2,3 \(Self.check) \(target)")
    try await lab.settle()
    try await expectServing(1, "at first")
    try await lab.withFaults([(1, .sick)]) { _ in
      try await expectServing(2, "the check fails on node 1")
      try await lab.withFaults([(2, .killed)]) { _ in try await expectServing(3, "node 2 is killed")
      }
    }
  }

  /// Checks that each hook runs exactly once, on the right node.
  private func hooks() async throws {
    let hook = lab.lab.hookDirectory + "/note"
    // The hook logs its host number, which is the last digit of the host's MAC address.
    let script = #"echo "$(tail -c 2 /sys/class/net/eth0/address) $*" >>"$0.log""#
    try TextFile.write("#!/bin/sh\n\(script)\n", to: hook)
    chmod(hook, 0o755)
    var expected: [String] = []
    // Checks the hook log against the expected invocations. Their order is guaranteed only within
    // one node, not across nodes.
    func logMatches() -> Bool {
      let found = TextFile.read(hook + ".log").split(separator: "\n").map(String.init)
      return found.sorted { $0.prefix(1) < $1.prefix(1) }
        == expected.sorted { $0.prefix(1) < $1.prefix(1) }
    }
    func expectRuns(_ runs: String...) async throws {
      expected += runs.map { "\($0) \(firstAddress) mail" }
      try await expectEventually("the hook ran: \(runs.joined(separator: ", "))", logMatches)
    }
    try add(1, "--name mail --nodes 1,2 --hook note")
    try await expectRuns("1 claim")
    try lab.kvctl("address move \(firstAddress) --to 2")
    try await expectRuns("1 release", "2 claim")
    try lab.kvctl("leader move")
    try await expectStable("a leadership transfer runs no hook", logMatches)
    try await lab.withFaults([(2, .killed)]) { _ in try await expectRuns("1 claim") }
    try await expectRuns("2 release")
    try await lab.settle()
    // A node that starts from a snapshot knows its addresses before it hears from a leader.
    _ = try await lab.client.takeSnapshot()
    try await expectStable("a snapshot runs no hook", logMatches)
    try await lab.withFaults([(1, .killed)]) { _ in try await expectRuns("2 claim") }
    try await expectRuns("1 release")
    try await lab.settle()
    try lab.kvctl("address rm \(firstAddress)")
    try await expectRuns("2 release")
    try await expectStable("no other hook runs", logMatches)
  }

  private func learner() async throws {
    try lab.kvctl("member demote 5")
    try add(1, "--name edge --nodes 5,4")
    try await expectServing(5, "as a learner")
    try await expectStable("the learner keeps the address") { holder == 5 }
    try await lab.withFaults([(5, .killed)]) { _ in
      try await expectServing(4, "the learner is killed")
    }
    try await lab.settle()
    try lab.kvctl("member promote 5")
  }

  private func group() async throws {
    let addresses = ServiceAddressTestHarness.addresses(3)
    try add(1, "--name router --group \(addresses.dropFirst().joined(separator: ","))")
    for fault in [HostFault.killed, .frozen, .unplugged] {
      try await lab.settle()
      let victim = try await holder(except: [])
      try await lab.withFaults([(victim, fault)]) { _ in
        let after = try await lab.holders(of: addresses, except: [victim])
        try await expectStable("node \(victim) is \(fault): the group is on one other node") {
          addresses.allSatisfy { lab.observer.holder(of: $0) == after[firstAddress] }
        }
      }
    }
    try await lab.settle()
  }
}
