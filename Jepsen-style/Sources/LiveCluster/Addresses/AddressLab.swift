internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import NIOCore
internal import RaftTypes

/// A promise about service addresses that the product did not keep.
package struct BrokenPromise: Error, CustomStringConvertible {
  package let description: String
}

/// A lab with a service on each host, and an independent observer of its service addresses.
package final class AddressLab {
  let lab: Lab
  let observer: SegmentObserver
  let client: KeyValueClient
  let janitor: Janitor
  let tell: (String) -> Void
  private var services: [ChildProcess] = []

  /// The lab serves, and this process is in its client's network.
  /// - Parameter watched: how many addresses the observer asks for.
  package init(_ lab: Lab, watched: Int, tell: @escaping (String) -> Void) async throws {
    (self.lab, self.tell) = (lab, tell)
    janitor = try Janitor(log: lab.home(1) + "/janitor.log")
    client = KeyValueClient(
      ClientConfiguration(
        endpoints: lab.plan.hosts.map(LabPlan.node), deadline: .seconds(10),
        connectTimeout: .milliseconds(100), replyTimeout: .milliseconds(500)))
    observer = try SegmentObserver(period: .milliseconds(watched > 10 ? 50 : 5))
    guard let program = Programs.ownPath else { throw LiveFailure("/proc is not mounted") }
    for host in lab.plan.hosts {
      let words = [program, "addresses", "service", "\(host)", lab.home(host)]
      services.append(
        try ChildProcess(
          LabSegment.enter(LabPlan.host(host)) + words, log: lab.home(host) + "/service.log",
          group: janitor.group))
    }
    for host in lab.plan.hosts {
      try await wait("host \(host) serves") { await server(LabPlan.publicAddress(host)) == host }
    }
    try await proveObserver()
    observer.watch(Self.addresses(watched))
  }

  /// Stops the observer and the services.
  /// - Throws: `BrokenPromise` if any address ever had two holders.
  package func end() async throws {
    await observer.stop()
    client.close()
    services = []
    try requireSingleHolders()
    tell("the observer received \(observer.answers) replies, never two to one ping")
  }

  /// So many addresses that are free on the segment.
  static func addresses(_ count: Int) -> [String] {
    Array((101..<250).map { "10.77.0.\($0)" }.filter { $0 != LabPlan.clientAddress }.prefix(count))
  }

  /// Puts an address on two hosts: an observer that misses this proves nothing.
  private func proveObserver() async throws {
    let address = "10.77.0.99"
    observer.watch([address])
    for host in [1, 2] { try setAddress("add", address, in: LabPlan.host(host)) }
    try await wait("the observer notices two holders") { !observer.overlaps.isEmpty }
    for host in [1, 2] { try setAddress("delete", address, in: LabPlan.host(host)) }
    try await wait("the address is gone") { observer.holder(of: address) == nil }
    observer.forget(address)
  }

  // MARK: Acting

  func setAddress(_ verb: String, _ address: String, in namespace: String) throws(LiveFailure) {
    _ = try Command.run(["ip", "-n", namespace, "address", verb, address + "/32", "dev", "eth0"])
  }

  func kvctlCommand(_ words: String) -> [String] {
    let endpoints = lab.plan.hosts.filter { lab.node($0).isRunning }.map { "\(LabPlan.node($0))" }
    return [lab.kvctl] + words.split(separator: " ").map(String.init)
      + ["--endpoints", endpoints.joined(separator: ",")]
  }

  /// Runs kvctl, and shows the command and its output.
  func kvctl(_ words: String) throws(LiveFailure) {
    tell("  $ kvctl \(words)")
    for line in try Command.run(kvctlCommand(words)).split(separator: "\n") { tell("    \(line)") }
  }

  /// Keeps these faults in force while `body` runs, which gets the time at which each began.
  func with(
    _ faults: [(host: Int, fault: HostFault)], _ body: ([Int: UInt64]) async throws -> Void
  ) async throws {
    var began: [Int: UInt64] = [:]
    for (host, fault) in faults {
      began[host] = BootClock.now
      try fault.inject(at: host, in: lab)
    }
    try await body(began)
    for (host, fault) in faults { try fault.heal(at: host, in: lab) }
  }

  /// Deals the addresses out to the hosts in turn.
  func spread(_ addresses: [String]) async throws {
    for (index, address) in addresses.enumerated() {
      let host = lab.plan.hosts[index % lab.plan.hosts.count]
      if observer.holder(of: address) != host { try await move(address, to: host) }
    }
    try await settle()
  }

  func move(_ address: String, to host: Int) async throws {
    try await client.moveServiceAddress(address, to: NodeID(UInt64(host)), ifUnknown: .sendAgain)
  }

  // MARK: Observing

  func require(_ what: String, _ isSo: Bool) throws(BrokenPromise) {
    guard isSo else { throw BrokenPromise(description: "expected: \(what)") }
  }

  func wait(
    _ what: String, within limit: Duration = .seconds(30), until isSo: () async throws -> Bool
  ) async throws {
    let deadline = ContinuousClock.now + limit
    while try await !isSo() {
      try require("\(what), within \(limit)", ContinuousClock.now < deadline)
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  /// The host that a client reaches at that address.
  func server(_ address: String) async -> Int? {
    await ServiceConnection(to: address).get().flatMap { Int($0) }
  }

  /// Waits until every address has a holder, and none of those hosts is one.
  @discardableResult
  func holders(of addresses: [String], except hosts: [Int] = []) async throws -> [String: Int] {
    var found: [String: Int] = [:]
    try await wait("every address has a holder other than \(hosts)") {
      for address in addresses { found[address] = observer.holder(of: address) }
      return found.count == addresses.count && !found.values.contains(where: hosts.contains)
    }
    return found
  }

  func leadership() async throws -> (leader: Int, term: UInt64) {
    var found = (leader: 0, term: UInt64(0))
    try await wait("there is a leader") {
      guard let status = try? await client.status(), let leader = status.leader else {
        return false
      }
      found = (Int(leader.number), status.term.number)
      return true
    }
    return found
  }

  /// Waits until every node could hold every address, and each is where the table says.
  func settle() async throws {
    try await wait("all nodes are healthy and no address is moving") {
      guard let table = try? await client.serviceAddresses() else { return false }
      let healthy = table.nodes.filter { $0.sinceLastReport ?? .seconds(1) < lab.plan.sublease / 3 }
        .flatMap(\.health).count { $0.state == .healthy }
      return healthy == lab.plan.hosts.count * table.addresses.count
        && table.addresses.allSatisfy {
          !$0.isMoving && $0.holder != nil
            && $0.holder.map { Int($0.number) } == observer.holder(of: $0.address)
        }
    }
    try requireSingleHolders()
  }

  func requireSingleHolders() throws(BrokenPromise) {
    let overlaps = observer.overlaps
    guard overlaps.isEmpty else {
      throw BrokenPromise(description: overlaps.joined(separator: "; "))
    }
  }
}
