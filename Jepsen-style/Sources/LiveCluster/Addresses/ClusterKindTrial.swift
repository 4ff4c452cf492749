internal import ClientProtocol
internal import Glibc
internal import KeyValueClient

/// Sets up each kind of cluster as an operator would, in a lab of five hosts, and makes it fail.
package struct ClusterKindTrial {
  package static let watched = 5

  private let lab: AddressLab
  private let first = AddressLab.addresses(1)[0]
  private static let check = "--interval 200ms --fall 2 --check"
  private static let service = "127.0.0.1:\(LabService.port)"

  package init(_ lab: AddressLab) { self.lab = lab }

  /// Begins and ends with an empty table.
  package func run(_ kind: ClusterKind) async throws {
    lab.tell(kind.rawValue)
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
    for line in try await lab.client.serviceAddresses().addresses {
      try await lab.client.removeServiceAddress(line.address)
    }
    // The next kind has the same addresses, and a node's report counts for half a sublease.
    try await lab.wait("no address and no report is left") {
      let table = try await lab.client.serviceAddresses()
      return table.addresses.isEmpty
        && table.nodes.allSatisfy { $0.sinceLastReport ?? .seconds(9) > lab.lab.plan.sublease / 2 }
        && AddressLab.addresses(Self.watched).allSatisfy { lab.observer.holder(of: $0) == nil }
    }
    try lab.requireSingleHolders()
  }

  // MARK: Steps

  @discardableResult
  private func add(_ count: Int, _ options: String) throws -> [String] {
    for address in AddressLab.addresses(count) {
      try lab.kvctl("address add \(address) \(options)")
    }
    return AddressLab.addresses(count)
  }

  private func see(_ what: String, _ isSo: () async throws -> Bool) async throws {
    try await lab.wait(what, until: isSo)
    lab.tell("  ok: \(what)")
  }

  /// It is so now, and for two subleases.
  private func stays(_ what: String, _ isSo: () async -> Bool) async throws {
    for _ in 0..<20 {
      try lab.require(what, await isSo())
      try await Task.sleep(for: lab.lab.plan.sublease / 10)
    }
    lab.tell("  ok: \(what)")
  }

  private var holder: Int? { lab.observer.holder(of: first) }

  private func holder(except hosts: [Int]) async throws -> Int {
    try await lab.holders(of: [first], except: hosts)[first] ?? 0
  }

  /// Observer and client find the first address on that host.
  private func serves(_ host: Int, _ when: String) async throws {
    try await see("\(when): node \(host) serves \(first)") {
      holder == host ? await lab.server(first) == host : false
    }
  }

  // MARK: Kinds

  private func activePassive() async throws {
    try add(1, "--name db --nodes 1,2")
    try await serves(1, "at first")
    try await lab.with([(1, .killed)]) { _ in try await serves(2, "node 1 is killed") }
    try await lab.settle()
    try await stays("node 1 is back, and nothing moves") { holder == 2 }
    try lab.kvctl("node drain 2")
    try await serves(1, "node 2 is drained")
    try lab.kvctl("node undrain 2")
    try lab.kvctl("address history db")
  }

  private func activeActive() async throws {
    let addresses = try add(5, "--name web")
    let before = try await lab.holders(of: addresses)
    try lab.require("each node has one address", Set(before.values).count == 5)
    var connections: [ServiceConnection] = []
    for address in addresses.dropFirst() {
      connections.append(await ServiceConnection(to: address))
    }
    let victim = try await holder(except: [])
    try await lab.with([(victim, .killed)]) { _ in
      try await serves(try await holder(except: [victim]), "node \(victim) is killed")
      try await stays("connections to the other four addresses survive") {
        for connection in connections where await connection.get() == nil { return false }
        return true
      }
    }
  }

  /// N+M: three addresses on five nodes, and the table knows how many may fail.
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
      try await see("the pool tolerates \(spare) more failures") { await tolerates(spare) }
      try lab.kvctl("address ls")
      dead.append(try await holder(except: dead))
      lab.lab.node(dead[dead.count - 1]).kill()
    }
    try await lab.wait("the address is released") { holder == nil }
    try await stays("after a third failure, nobody takes the address") { holder == nil }
    try lab.lab.up()
    try await lab.settle()
    try await see("all are back, and the pool tolerates 2 failures") { await tolerates(2) }
  }

  private func loadBalancing() async throws {
    let addresses = try add(3, "--name web \(Self.check) http://\(Self.service)/health")
    try await lab.holders(of: addresses)
    let output = lab.lab.home(1) + "/endpoints"
    let watch = try ChildProcess(
      lab.kvctlCommand("endpoints web --watch"), log: output, group: lab.janitor.group)
    defer { watch.end() }
    func lists(_ expected: some Sequence<String>) async throws {
      let line = expected.joined(separator: " ")
      try await see("kvctl endpoints --watch prints \(line)") {
        TextFile.read(output).split(separator: "\n").last == line[...]
      }
    }
    try await lists(addresses)
    let victim = try await holder(except: [])
    try await lab.with([(victim, .sick)]) { _ in
      let after = try await lab.holders(of: addresses, except: [victim])
      try await serves(after[first] ?? 0, "the service of node \(victim) fails")
      try lab.require("the addresses are on three nodes", Set(after.values).count == 3)
    }
    try lab.kvctl("address rm \(first)")
    try await lists(addresses.dropFirst())
  }

  private func database() async throws {
    try add(1, "--name db --policy follow \(Self.check) http://\(Self.service)/primary")
    // Longer than the conflict detection for a new address.
    try await Task.sleep(for: .seconds(5))
    try await stays("without a primary there is no holder") { holder == nil }
    for host in [3, 5] {
      try TextFile.write("", to: lab.lab.home(host) + "/primary")
      try await serves(host, "database \(host) is promoted")
      unlink(lab.lab.home(host) + "/primary")
      try await see("it is demoted: nobody holds the address") { holder == nil }
    }
  }

  /// One address for instances that keep their sessions in the cluster.
  private func application() async throws {
    try add(1, "--name shop \(Self.check) tcp://\(Self.service)")
    let victim = try await holder(except: [])
    try await serves(victim, "at first")
    try await see("a session is stored") {
      await ServiceConnection(to: first).get("/session/cart/tea") != nil
    }
    try await lab.with([(victim, .killed)]) { _ in
      try await serves(try await holder(except: [victim]), "node \(victim) is killed")
      try await see("the new holder has the session") {
        await ServiceConnection(to: first).get("/session/cart") == "tea"
      }
    }
  }

  /// A control plane's address: the check uses HTTPS, with a certificate that it cannot verify.
  private func kubernetes() async throws {
    let target = "https://127.0.0.1:\(LabService.securePort)/health"
    try add(1, "--name control-plane --nodes 1,2,3 \(Self.check) \(target)")
    try await lab.settle()
    try await serves(1, "at first")
    try await lab.with([(1, .sick)]) { _ in
      try await serves(2, "the check fails on node 1")
      try await lab.with([(2, .killed)]) { _ in try await serves(3, "node 2 is killed") }
    }
  }

  /// A hook runs once, on the right node.
  private func hooks() async throws {
    let hook = lab.lab.hookFolder + "/note"
    // A host's hardware address ends in its number.
    let script = #"echo "$(tail -c 2 /sys/class/net/eth0/address) $*" >>"$0.log""#
    try TextFile.write("#!/bin/sh\n\(script)\n", to: hook)
    chmod(hook, 0o755)
    var expected: [String] = []
    // Each node keeps its own order; there is none between two nodes.
    func isAll() -> Bool {
      let found = TextFile.read(hook + ".log").split(separator: "\n").map(String.init)
      return found.sorted { $0.prefix(1) < $1.prefix(1) }
        == expected.sorted { $0.prefix(1) < $1.prefix(1) }
    }
    func ran(_ runs: String...) async throws {
      expected += runs.map { "\($0) \(first) mail" }
      try await see("the hook ran: \(runs.joined(separator: ", "))", isAll)
    }
    try add(1, "--name mail --nodes 1,2 --hook note")
    try await ran("1 claim")
    try lab.kvctl("address move \(first) --to 2")
    try await ran("1 release", "2 claim")
    try lab.kvctl("leader move")
    try await stays("a leadership transfer runs no hook", isAll)
    try await lab.with([(2, .killed)]) { _ in try await ran("1 claim") }
    try await ran("2 release")
    try await lab.settle()
    try lab.kvctl("address rm \(first)")
    try await ran("1 release")
    try await stays("no other hook runs", isAll)
  }

  private func learner() async throws {
    try lab.kvctl("member demote 5")
    try add(1, "--name edge --nodes 5,4")
    try await serves(5, "as a learner")
    try await stays("the learner keeps the address") { holder == 5 }
    try await lab.with([(5, .killed)]) { _ in try await serves(4, "the learner is killed") }
    try await lab.settle()
    try lab.kvctl("member promote 5")
  }

  private func group() async throws {
    let addresses = AddressLab.addresses(3)
    try add(1, "--name router --group \(addresses.dropFirst().joined(separator: ","))")
    for fault in [HostFault.killed, .frozen, .unplugged] {
      try await lab.settle()
      let victim = try await holder(except: [])
      try await lab.with([(victim, fault)]) { _ in
        let after = try await lab.holders(of: addresses, except: [victim])
        try await stays("node \(victim) is \(fault): the group is on one other node") {
          addresses.allSatisfy { lab.observer.holder(of: $0) == after[first] }
        }
      }
    }
    try await lab.settle()
  }
}
