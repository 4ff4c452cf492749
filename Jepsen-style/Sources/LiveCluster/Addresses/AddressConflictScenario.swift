internal import ClientProtocol
internal import Determinism
internal import KeyValueClient
internal import ProcessSupport

/// Tests IP address conflict detection under full CPU load. The test configures a service address
/// (floating IP) that a host outside the cluster already uses. No node may take the address while
/// that host has it, and one node must take it after the host releases it.
package struct AddressConflictScenario {
  package static let watchedAddressCount = 1

  private let lab: ServiceAddressTestHarness
  private let address = ServiceAddressTestHarness.addresses(1)[0]

  package init(_ lab: ServiceAddressTestHarness) { self.lab = lab }

  package func run(for duration: Duration) async throws {
    try lab.setAddress("add", address, in: TestNetworkTopology.observer)
    let owner = try await lab.holders(of: [address])[address]
    let load = try lab.reaper.loadProcessors()
    let (startTime, end) = (BootClock.now().nanoseconds, ContinuousClock.now + duration)
    try await lab.client.defineServiceAddress(.init(address, name: "taken"), ifUnknown: .sendAgain)
    while ContinuousClock.now < end {
      try await Task.sleep(for: .milliseconds(250))
      try lab.requireSingleHolders()
    }
    for process in load { process.killAndWait() }
    try lab.require(
      "its owner has answered every ping",
      lab.observer.holder(of: address) == owner
        && lab.observer.history(of: address).downtime(since: startTime) == 0)
    try lab.kvctl("address ls")
    let entry = try await lab.client.serviceAddresses().addresses.first
    try lab.require("it was never assigned", entry?.holder == nil && entry?.history.isEmpty == true)
    lab.emit("ok: \(address) was never assigned, and its owner answered every ping")
    try lab.setAddress("delete", address, in: TestNetworkTopology.observer)
    try await lab.wait("the cluster takes the free address", within: .seconds(180)) {
      ![nil, owner].contains(lab.observer.holder(of: address))
    }
    lab.emit("ok: the cluster has taken it since its owner gave it up")
  }
}
