internal import ClientProtocol
internal import KeyValueClient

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
      }
      throw error.withPinAdvice(command: "pin", isForced: false)
    }
    try print(current.0, current.1)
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
