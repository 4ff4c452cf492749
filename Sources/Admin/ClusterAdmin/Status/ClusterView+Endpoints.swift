internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

// Nodes tell each other addresses that mean something in their own network. Seen from another
// machine `0.0.0.0:7379` or `127.0.0.1:7381` leads to whoever listens here, and one behind a
// forwarded port leads nowhere.
extension ClusterView {
  /// Where a node is reached from here: at the address that it tells, once it answers there itself,
  /// else where it answered before.
  package func endpoint(of id: NodeID, within timeout: Duration, dialer: Dialer) async -> Endpoint?
  {
    if let node = status.nodes.first(where: { $0.id == id }),
      let told = Endpoint(node.clientAddress)?.secured(as: asked[0].endpoint)
    {
      let client = dialer.client(told, within: timeout)
      defer { client.close() }
      if let answer = try? await client.node(), isSame(answer, node) { return told }
    }
    return asked.first { $0.node == id }?.endpoint
  }

  /// Where the leader is reached, then the other nodes; whatever answered when that is nowhere.
  package func endpoints(within timeout: Duration, dialer: Dialer) async -> [Endpoint] {
    let nodes = status.nodes.map(\.id)
    let found = await withTaskGroup(of: (NodeID, Endpoint?).self) { group in
      for id in nodes {
        group.addTask { (id, await endpoint(of: id, within: timeout, dialer: dialer)) }
      }
      return await group.reduce(into: [:]) { found, next in found[next.0] = next.1 }
    }
    let order = nodes.filter { $0 == status.leader } + nodes.filter { $0 != status.leader }
    let endpoints = order.compactMap { found[$0] }
    return endpoints.isEmpty ? asked.map(\.endpoint) : endpoints
  }

  private func isSame(_ answer: NodeAnswer, _ node: NodeStatus) -> Bool {
    answer.id == node.id && answer.cluster == status.cluster
      // What is known of one that the others do not reach may be old.
      && (answer.pid == node.pid || !node.reachable)
  }
}
