internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

extension KeyValueClient {
  /// Passes the list of service addresses and its JSON to `print`. Without a leader, passes a
  /// node's own copy, and then still fails, so that a script does not take it for the truth.
  func withAddressesOrStaleCopy(_ print: (ServiceAddressList, [UInt8]) throws -> Void) async throws
  {
    let current: (ServiceAddressList, [UInt8])
    do { current = try await serviceAddressesDocument() } catch {
      if [.noQuorum, .timeout].contains(error.code),
        let (list, document) = try? await localAddressesDocument()
      {
        Terminal.printError(
          "warning: no leader responds; this is one node's view, and may be stale")
        try print(list, document)
        // A forced pin is no remedy for these.
        if list.addresses.allSatisfy(\.isHeldWithoutQuorum), !list.addresses.isEmpty { throw error }
      }
      throw error.withPinAdvice(command: "pin", isForced: false)
    }
    try print(current.0, current.1)
  }

  /// Waits until the hosts that a change has excluded confirm that they no longer take the address
  /// without a quorum.
  func awaitHosts(of old: ServiceAddressList.Address, within timeout: DurationArgument) async throws
  {
    var pending = old.hosts
    guard !pending.isEmpty else { return }
    let isConfirmed = try await ServiceAddressPoller(self, timeout).until { list in
      guard let now = list.addresses.first(where: { $0.address == old.address }) else {
        return true
      }
      let isInMode = now.definition?.quorum == .optional && !now.isBeingRemoved
      pending = now.hosts.filter { !isInMode || !now.nodes.isEmpty && !now.nodes.contains($0) }
      return pending.isEmpty
    }
    guard !isConfirmed, let node = pending.first?.number else { return }
    throw CommandFailure(
      "the change is stored, but node \(node) may take \(old.address) without a quorum until it "
        + "confirms: see kvctl address ls, or, if its host is off for good, run kvctl address "
        + "unpin \(old.address) --host-is-off \(node)")
  }

  /// Lists the service addresses, and retries once if a holder has not reported to the leader. A
  /// request that waited for an election can reach the new leader just before the reports do.
  func settledServiceAddresses() async throws -> ServiceAddressList {
    let list = try await serviceAddresses()
    let unreported = list.nodes.filter { $0.sinceLastReport == nil }.map(\.id)
    guard list.addresses.compactMap(\.holder).contains(where: unreported.contains) else {
      return list
    }
    try await Task.sleep(for: .milliseconds(200))
    return try await serviceAddresses()
  }
}
