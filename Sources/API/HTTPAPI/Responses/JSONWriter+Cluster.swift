internal import AdminJSON
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

/// JSON encoding of cluster and node status.
extension JSONWriter {
  mutating func write(_ value: some JSONValue) { value.writeJSON(to: &self) }

  /// Writes the cluster ID as `cluster` and, if the cluster has been through disaster recovery, its
  /// recovery epoch ID as `epoch_id`.
  mutating func writeMembers(of cluster: ClusterID?) {
    name("cluster")
    if let cluster { value(cluster.description) } else { null() }
    if let id = cluster?.epochID, id != 0 { member("epoch_id", id) }
  }

  mutating func writeLeader(of status: ClusterStatus) {
    let leader = status.nodes.first { $0.id == status.leader }
    beginObject()
    member("leader", status.leader)
    name("client")
    if let leader { value(leader.clientAddress) } else { null() }
    member("term", status.term.number)
    endObject()
  }

  mutating func member(_ name: StaticString, _ node: NodeID?) {
    self.name(name)
    if let node { value(node.number) } else { null() }
  }
}
