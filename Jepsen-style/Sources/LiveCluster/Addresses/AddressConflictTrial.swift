internal import ClientProtocol
internal import Glibc
internal import KeyValueClient

/// An operator adds the address of a live host, on a machine whose processors are all busy. The
/// cluster must never take it, and must take it once that host has given it up.
package struct AddressConflictTrial {
  package static let watched = 1

  private let lab: AddressLab
  private let address = AddressLab.addresses(1)[0]

  package init(_ lab: AddressLab) { self.lab = lab }

  package func run(for duration: Duration) async throws {
    try lab.setAddress("add", address, in: LabPlan.observer)
    let owner = try await lab.holders(of: [address])[address]
    let load = try (0..<2 * sysconf(Int32(_SC_NPROCESSORS_ONLN))).map { _ in
      try ChildProcess(
        ["sh", "-c", "while :; do :; done"], log: "/dev/null", group: lab.janitor.group)
    }
    let (began, end) = (BootClock.now, ContinuousClock.now + duration)
    try await lab.client.defineServiceAddress(members: [
      "address": "\"\(address)\"", "name": "\"taken\"",
    ])
    while ContinuousClock.now < end {
      try await Task.sleep(for: .milliseconds(250))
      try lab.requireSingleHolders()
    }
    for process in load { process.end() }
    try lab.require(
      "its owner has answered every ping",
      lab.observer.holder(of: address) == owner
        && lab.observer.history(of: address).silence(since: began) == 0)
    try lab.kvctl("address ls")
    let line = try await lab.client.serviceAddresses().addresses.first
    try lab.require("it was never assigned", line?.holder == nil && line?.history.isEmpty == true)
    lab.tell("ok: \(address) was never assigned, and its owner answered every ping")
    try lab.setAddress("delete", address, in: LabPlan.observer)
    try await lab.wait("the cluster takes the free address", within: .seconds(180)) {
      ![nil, owner].contains(lab.observer.holder(of: address))
    }
    lab.tell("ok: the cluster has taken it since its owner gave it up")
  }
}
