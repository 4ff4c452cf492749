package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Adds a running node to a cluster.
package struct MemberAdmission {
  package let node: NodeID
  package let targetRole: MemberTargetRole
  private let peer: String
  private let client: String

  /// `peer` and `client` are the node's addresses, as the other members reach them.
  package init(node: NodeID, peer: String, client: String, targetRole: MemberTargetRole) {
    self.node = node
    self.peer = peer
    self.client = client
    self.targetRole = targetRole
  }

  /// Adds the node that `identify` returned. Use `MembershipChangeWaiter` to wait for it to catch
  /// up.
  package func add(_ found: NodeInfoResponse, to cluster: KeyValueClient) async throws {
    if let reason = Self.rejection(found, wanted: node, in: try await cluster.status().cluster) {
      throw CommandFailure(reason)
    }
    try await cluster.addMember(found, peerAddress: peer, clientAddress: client, as: targetRole)
  }

  /// Queries the new node for its node ID and its disk incarnation (the unique ID of its data
  /// directory).
  package func identify(
    within timeout: Duration, dialer: Dialer
  ) async throws(CommandFailure) -> NodeInfoResponse {
    guard let endpoint = Endpoint(client), Endpoint(peer) != nil else {
      throw CommandFailure("--peer and --client must be host:port", status: .usage)
    }
    do throws(ClientError) {
      return try await dialer.client(endpoint, within: timeout).node()
    } catch {
      throw CommandFailure(
        "no node responds at \(endpoint); start kvnode there first, with an empty data "
          + "directory and node.id \(node.number); if it is running, check its log for the "
          + "listen address (\(error.message))", status: .unavailable, cause: error.cause)
    }
  }

  /// Returns the reason why the node `found` cannot join as member `wanted`, or nil if it can.
  package static func rejection(_ found: NodeInfoResponse, wanted: NodeID, in cluster: ClusterID)
    -> String?
  {
    guard found.id == wanted else {
      return
        """
        the --client address belongs to node \(found.id.number), not \(wanted.number): check \
        the address
        """
    }
    guard let own = found.cluster, own != cluster else { return nil }
    let conflict =
      own.number == cluster.number
      ? "\(own.epochText), but this cluster is in \(cluster.epochText)"
      : "another cluster (\(own))"
    return "node \(wanted.number) has data from \(conflict); check the --client address, and "
      + "which of the two has the data that you need. To add the node, stop it, move its data "
      + "directory aside and restart it; nothing was changed"
  }
}
