package import KeyValueClient
internal import NIOCore
internal import RaftTypes

/// Finds other ways to a cluster whose configured endpoints do not respond. Those are often just
/// the virtual IP (VIP), which nobody holds while there is no leader.
package struct EndpointFallback {
  let endpoints: [Endpoint]
  /// The own addresses of this machine's nodes that listen at one of `endpoints`.
  let local: [Endpoint]
  let saved: SavedClusterContext.Members?

  package init(_ endpoints: [Endpoint], local: [Endpoint], saved: SavedClusterContext.Members?) {
    (self.endpoints, self.local, self.saved) = (endpoints, local, saved)
  }

  /// Returns the endpoints to use instead, or nil to keep the configured ones. Blocks the thread,
  /// because kvctl resolves its options synchronously.
  package func run(dialer: Dialer) -> [Endpoint]? {
    select { endpoints, timeout in
      endpoints.map { dialer.client($0, within: timeout).identifyCluster() }.map { try? $0.wait() }
    }.map(dialer.secured)
  }

  /// - Parameter identify: returns the cluster that responds at each endpoint.
  func select(identify: ([Endpoint], Duration) -> [ClusterID?]) -> [Endpoint]? {
    let listed = endpoints.map(\.description)
    let local = local.filter { !listed.contains($0.description) }
    let members = (saved?.endpoints ?? []).filter { !listed.contains($0.description) }
    guard !(local + members).isEmpty,
      identify(endpoints, Limits.vipCheck).allSatisfy({ $0 == nil })
    else { return nil }
    if let node = zip(local, identify(local, Limits.probeTimeout)).first(where: { $0.1 != nil }) {
      return [node.0]
    }
    // A saved address may belong to another cluster by now, which must get no credentials.
    let confirmed = zip(members, identify(members, Limits.vipCheck))
      .filter { $0.1?.fullName == saved?.cluster }.map(\.0)
    return confirmed.isEmpty ? nil : confirmed
  }
}
