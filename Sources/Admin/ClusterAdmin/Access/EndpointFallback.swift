package import KeyValueClient
internal import NIOCore
internal import RaftTypes

/// Finds other ways to a cluster whose configured endpoints do not respond. Those are often just
/// the virtual IP (VIP), which nobody holds while there is no leader.
package struct EndpointFallback {
  let endpoints: [Endpoint]
  /// The non-VIP addresses of this machine's nodes that listen at one of `endpoints`.
  let local: [Endpoint]
  let saved: SavedClusterContext.Members?

  package init(_ endpoints: [Endpoint], local: [Endpoint], saved: SavedClusterContext.Members?) {
    (self.endpoints, self.local, self.saved) = (endpoints, local, saved)
  }

  /// Returns the endpoints to try first, or nil if the configured ones will do. Blocks the thread,
  /// because kvctl resolves its options synchronously.
  package func run(dialer: Dialer) -> [Endpoint]? {
    select { endpoints, timeout in
      endpoints.map { dialer.client($0, within: timeout).requestClusterID() }
        .map { reply in Result { try reply.wait() } }
    }.map(dialer.secured)
  }

  /// - Parameter identify: returns the cluster that responds at each endpoint.
  func select(identify: ([Endpoint], Duration) -> [Result<ClusterID?, any Error>]) -> [Endpoint]? {
    let listed = endpoints.map(\.description)
    let local = local.filter { !listed.contains($0.description) }
    let members = (saved?.endpoints ?? []).filter { !listed.contains($0.description) }
    guard !(local + members).isEmpty,
      identify(endpoints, Limits.vipCheckTimeout).allSatisfy(isSilence)
    else { return nil }
    func clusters(at endpoints: [Endpoint], within timeout: Duration) -> [(Endpoint, ClusterID)] {
      zip(endpoints, identify(endpoints, timeout)).compactMap { endpoint, reply in
        (try? reply.get()).map { (endpoint, $0) }
      }
    }
    if let node = clusters(at: local, within: Limits.probeTimeout).first { return [node.0] }
    // A saved address may belong to another cluster by now, which must get no credentials.
    let confirmed = clusters(at: members, within: Limits.vipCheckTimeout)
      .filter { $0.1.fullName == saved?.cluster }.map(\.0)
    return confirmed.isEmpty ? nil : confirmed
  }

  /// Whether the endpoint failed to respond. A TLS rejection counts as a response, because falling
  /// back to another endpoint would hide the certificate problem.
  private func isSilence(_ reply: Result<ClusterID?, any Error>) -> Bool {
    guard case .failure(let error) = reply else { return false }
    if case .tlsRejected? = error as? HTTPTransportError { return false }
    return true
  }
}
