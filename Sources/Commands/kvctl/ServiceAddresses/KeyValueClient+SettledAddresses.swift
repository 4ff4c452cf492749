internal import ClientProtocol
internal import KeyValueClient

extension KeyValueClient {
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
