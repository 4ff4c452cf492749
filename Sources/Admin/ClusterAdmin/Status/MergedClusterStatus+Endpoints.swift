internal import ClientProtocol
package import KeyValueClient
internal import NIOCore
package import RaftTypes

// Advertised addresses are valid only in the nodes' own network. From another machine,
// `0.0.0.0:7379` or `127.0.0.1:7381` reaches a local process, and an address behind a forwarded
// port is unreachable.
extension MergedClusterStatus {
  /// Returns an endpoint at which this machine can reach node `id`. The node's advertised address
  /// is used if the node responds there. Otherwise, the result is the endpoint at which the node
  /// answered the earlier status request.
  package func endpoint(of id: NodeID, within timeout: Duration, dialer: Dialer) async -> Endpoint?
  {
    if let node = status.nodes.first(where: { $0.id == id }),
      let advertised = Endpoint(node.clientAddress)?.secured(as: queried[0].endpoint),
      let response = await identify(advertised, within: timeout, dialer: dialer),
      isSame(response, node)
    {
      return advertised
    }
    return queried.first { $0.node == id }?.endpoint
  }

  /// Requests the node's identity. After a timeout, retries for longer if the node responds without
  /// credentials: its first check of a password hashes it, which is slow on a busy host.
  private func identify(_ endpoint: Endpoint, within timeout: Duration, dialer: Dialer) async
    -> NodeInfoResponse?
  {
    let client = dialer.client(endpoint, within: timeout)
    let patient = dialer.client(endpoint, within: timeout * 3)
    defer { for client in [client, patient] { client.close() } }
    let cluster = client.identifyCluster()
    do {
      return try await client.node()
    } catch {
      guard [.timeout, .overloaded].contains(error.code),
        (try? await cluster.get()) == status.cluster
      else { return nil }
      return try? await patient.node()
    }
  }

  /// Returns the nodes' reachable endpoints: the leader's first or, without a leader, that of the
  /// node that has applied the most. Falls back to the endpoints that responded earlier.
  package func endpoints(within timeout: Duration, dialer: Dialer) async -> [Endpoint] {
    let nodes = status.nodes.map(\.id)
    let found: [NodeID: Endpoint] = await withTaskGroup(of: (NodeID, Endpoint?).self) { group in
      for id in nodes {
        group.addTask { (id, await endpoint(of: id, within: timeout, dialer: dialer)) }
      }
      return await group.reduce(into: [:]) { found, next in found[next.0] = next.1 }
    }
    let first =
      status.leader
      ?? status.nodes.filter { found[$0.id] != nil }.max { $0.appliedIndex < $1.appliedIndex }?.id
    let order = nodes.filter { $0 == first } + nodes.filter { $0 != first }
    let endpoints = order.compactMap { found[$0] }
    return endpoints.isEmpty ? queried.map(\.endpoint) : endpoints
  }

  /// Returns the unreachable nodes that respond at their client address, and so are only cut off
  /// from their peers.
  /// - Parameter tried: the endpoints that have been queried already.
  func findRunningNodes(besides tried: [Endpoint], _ timeout: Duration, dialer: Dialer) async
    -> [NodeID]
  {
    let untried = status.nodes.filter { node in
      !node.reachable && !tried.contains { $0.description == node.clientAddress }
    }
    // Use a short timeout: an unreachable node is usually down, and would delay every command.
    let timeout = min(timeout, .milliseconds(500))
    return await withTaskGroup(of: NodeID?.self) { group in
      for node in untried {
        group.addTask {
          await endpoint(of: node.id, within: timeout, dialer: dialer).map { _ in node.id }
        }
      }
      return await group.reduce(into: []) { found, id in if let id { found.append(id) } }
    }
  }

  private func isSame(_ response: NodeInfoResponse, _ node: NodeStatus) -> Bool {
    response.id == node.id && response.cluster == status.cluster
      // Skip the PID comparison if the node's peers cannot reach it, because the PID in the cluster
      // status may then be out of date.
      && (response.pid == node.pid || !node.reachable)
  }
}
