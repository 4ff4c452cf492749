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

  /// Waits until the hosts that a change has excluded confirm that they no longer take the changed
  /// addresses without a quorum.
  func awaitHosts(
    within timeout: DurationArgument, of isChanged: (ServiceAddressList.Address) -> Bool
  ) async throws {
    var pending: (address: String, node: UInt64)?
    _ = try await ServiceAddressPoller(self, timeout).until { list in
      pending = nil
      for one in list.addresses where isChanged(one) {
        let isInMode = one.definition?.quorum == .optional && !one.isBeingRemoved
        let members = list.nodes.map(\.id).filter { one.nodes.isEmpty || one.nodes.contains($0) }
        guard let node = one.hosts.first(where: { !isInMode || !members.contains($0) }) else {
          continue
        }
        pending = (one.address, node.number)
      }
      return pending == nil
    }
    guard let (address, node) = pending else { return }
    throw CommandFailure(
      "the change is stored, but node \(node) may take \(address) without a quorum until it "
        + "confirms: see kvctl address ls, or, once its host is switched off for good, run kvctl "
        + "address unpin \(address) --host-is-off \(node)")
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
