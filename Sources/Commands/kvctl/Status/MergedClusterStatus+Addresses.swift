internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

extension MergedClusterStatus {
  /// Fetches the service addresses if the status lacks them because the leader's report was late,
  /// or if a new leader is still waiting for their holders' reports.
  /// - Parameter isRequired: whether to throw if the request fails, instead of keeping the status.
  mutating func completeAddresses(
    isRequired: Bool, by connection: ConnectionOptions, timeout: Duration, dialer: Dialer
  ) async throws {
    let isAbridged = status.nodes.contains {
      $0.has(.addressDown) || $0.has(.addressUnknown) || $0.has(.addressNoFailover)
    }
    let isNeeded = status.addresses?.contains { $0.state == .unknown } ?? (isRequired || isAbridged)
    guard let leader = status.leader, isNeeded else { return }
    // The configured endpoints may begin with the node that has just failed.
    let endpoint = await endpoint(of: leader, within: timeout, dialer: dialer)
    do {
      let client =
        try endpoint.map { dialer.client($0, within: timeout) } ?? connection.client(dialer: dialer)
      status.addresses = try await client.settledServiceAddresses().summaries
    } catch {
      if isRequired { throw error }
    }
  }
}
