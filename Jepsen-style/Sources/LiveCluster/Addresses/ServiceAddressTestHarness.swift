internal import ClientProtocol
internal import Determinism
internal import Glibc
internal import KeyValueClient
internal import NIOCore
internal import ProcessSupport
internal import RaftTypes

/// The cluster violated a guarantee about service addresses.
package struct ServiceAddressViolationError: Error, CustomStringConvertible {
  package let description: String
}

/// Runs an HTTP server on each host of a `NamespaceTestCluster`, and independently observes which
/// host holds each service address.
package final class ServiceAddressTestHarness {
  let lab: NamespaceTestCluster
  let observer: AddressHolderObserver
  let client: KeyValueClient
  let reaper: ProcessGroupReaper
  let emit: (String) -> Void
  private var services: [ChildProcess] = []

  /// Starts the HTTP servers and the ping observer. The test network `lab` must already be running,
  /// and this process must be in the network namespace of its client host.
  /// - Parameter watched: The number of addresses that the observer pings.
  package init(_ lab: NamespaceTestCluster, watched: Int, emit: @escaping (String) -> Void)
    async throws
  {
    (self.lab, self.emit) = (lab, emit)
    reaper = try ProcessGroupReaper()
    client = KeyValueClient(
      ClientConfiguration(
        endpoints: lab.plan.hosts.map(TestNetworkTopology.node), deadline: .seconds(10),
        connectTimeout: .milliseconds(100), replyTimeout: .milliseconds(500)))
    observer = try AddressHolderObserver(period: .milliseconds(watched > 10 ? 50 : 5))
    guard let program = ExecutablePaths.ownPath else { throw HarnessError("/proc is not mounted") }
    for host in lab.plan.hosts {
      let arguments = [program, "addresses", "service", "\(host)", lab.hostDirectory(host)]
      services.append(
        try ChildProcess(
          NetworkNamespace(named: TestNetworkTopology.host(host)).commandPrefix + arguments,
          log: lab.hostDirectory(host) + "/service.log",
          group: reaper.group))
    }
    for host in lab.plan.hosts {
      try await wait("host \(host) serves") {
        await server(TestNetworkTopology.publicAddress(host)) == host
      }
    }
    try await verifyObserver()
    observer.watch(Self.addresses(watched))
  }

  /// Stops the observer and the HTTP servers.
  /// - Throws: `ServiceAddressViolationError` if two hosts ever held the same address at once.
  package func stop() async throws {
    await observer.stop()
    client.close()
    services = []
    try requireSingleHolders()
    emit("the observer received \(observer.responses) replies, never two to one ping")
  }

  /// Returns `count` IP addresses that are unused on the test network.
  static func addresses(_ count: Int) -> [String] {
    Array(
      (101..<250).map { "10.77.0.\($0)" }.filter { $0 != TestNetworkTopology.clientAddress }.prefix(
        count))
  }

  /// Negative control: assigns one address to two hosts and checks that the observer detects both.
  private func verifyObserver() async throws {
    let address = "10.77.0.99"
    observer.watch([address])
    for host in [1, 2] { try setAddress("add", address, in: TestNetworkTopology.host(host)) }
    try await wait("the observer notices two holders") { !observer.overlaps.isEmpty }
    for host in [1, 2] { try setAddress("delete", address, in: TestNetworkTopology.host(host)) }
    try await wait("the address is gone") { observer.holder(of: address) == nil }
    observer.forget(address)
  }

  // MARK: Actions

  func setAddress(_ verb: String, _ address: String, in namespace: String) throws(HarnessError) {
    _ = try ExternalCommand.run([
      "ip", "-n", namespace, "address", verb, address + "/32", "dev", "eth0",
    ])
  }

  func kvctlCommand(_ arguments: String) -> [String] {
    let endpoints = lab.plan.hosts.filter { lab.node($0) != nil }.map {
      "\(TestNetworkTopology.node($0))"
    }
    return [lab.kvctl] + arguments.split(separator: " ").map(String.init)
      + ["--endpoints", endpoints.joined(separator: ",")]
  }

  /// Runs kvctl, and shows the command and its output.
  func kvctl(_ arguments: String) throws(HarnessError) {
    emit("  $ kvctl \(arguments)")
    for line in try ExternalCommand.run(kvctlCommand(arguments)).split(separator: "\n") {
      emit("    \(line)")
    }
  }

  /// Injects the faults and keeps them active while `body` runs. `body` receives a dictionary that
  /// maps each affected host to the start time of its fault.
  func withFaults(
    _ faults: [(host: Int, fault: HostFault)], _ body: ([Int: UInt64]) async throws -> Void
  ) async throws {
    var startTime: [Int: UInt64] = [:]
    for (host, fault) in faults {
      startTime[host] = BootClock.now().nanoseconds
      try fault.inject(at: host, in: lab)
    }
    try await body(startTime)
    for (host, fault) in faults { try fault.heal(at: host, in: lab) }
  }

  /// Distributes the addresses over the hosts round-robin.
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

  func require(_ expectation: String, _ condition: Bool) throws(ServiceAddressViolationError) {
    guard condition else {
      throw ServiceAddressViolationError(description: "expected: \(expectation)")
    }
  }

  func wait(
    _ expectation: String, within limit: Duration = .seconds(30),
    until condition: () async throws -> Bool
  ) async throws {
    let deadline = ContinuousClock.now + limit
    while try await !condition() {
      try require("\(expectation), within \(limit)", ContinuousClock.now < deadline)
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  /// Returns the host that serves a client request to `address`, or nil if the request fails.
  func server(_ address: String) async -> Int? {
    await TestBackendConnection(to: address).get().flatMap { Int($0) }
  }

  /// Waits until every address has a holder that is not in `hosts`.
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

  /// Waits until every node passes the health checks of all service addresses, and each address is
  /// answered by the node to which the cluster has assigned it.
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

  func requireSingleHolders() throws(ServiceAddressViolationError) {
    let overlaps = observer.overlaps
    guard overlaps.isEmpty else {
      throw ServiceAddressViolationError(description: overlaps.joined(separator: "; "))
    }
  }
}
