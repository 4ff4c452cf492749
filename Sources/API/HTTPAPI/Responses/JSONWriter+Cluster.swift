internal import ClientProtocol
internal import JSONText
internal import RaftTypes

/// JSON encoding of cluster and node status.
extension JSONWriter {
  mutating func write(_ node: NodeStatus) {
    beginObject()
    member("id", node.id.number)
    member("pid", UInt64(node.pid))
    member("client", node.clientAddress)
    member("peer", node.peerAddress)
    member("role", node.role.rawValue)
    member("standing", node.memberStatus.rawValue)
    member("term", node.term.number)
    member("last_index", node.lastIndex.number)
    member("commit_index", node.commitIndex.number)
    member("applied_index", node.appliedIndex.number)
    member("snapshot_index", node.snapshotIndex.number)
    name("state_hash")
    value(hexadecimal: node.stateHash)
    member("revision", node.revision.number)
    member("keys", node.keys)
    member("disk_bytes", node.diskBytes)
    member("reachable", node.reachable)
    if let makesBackups = node.makesBackups { member("backups", makesBackups) }
    if let term = node.lastTerm { member("last_term", term.number) }
    if let details = node.details { writeMembers(of: details) }
    name("remarks")
    beginArray()
    for warning in node.remarks { value(warning) }
    endArray()
    name("conditions")
    beginArray()
    for condition in node.conditions {
      beginObject()
      member("code", condition.code.rawValue)
      member("message", condition.message)
      endObject()
    }
    endArray()
    endObject()
  }

  private mutating func writeMembers(of details: NodeProcessInfo) {
    for field in NodeInfoField.all {
      guard let text = field.read(details) else { continue }
      name(field.name)
      if field.kind == .string { value(text) } else { value(document: text.utf8) }
    }
  }

  /// Writes the cluster ID as `cluster` and, if the cluster has been through disaster recovery, its
  /// recovery epoch ID as `epoch_id`.
  mutating func writeMembers(of cluster: ClusterID?) {
    name("cluster")
    if let cluster { value(cluster.description) } else { null() }
    if let id = cluster?.epochID, id != 0 { member("epoch_id", id) }
  }

  mutating func write(_ status: ClusterStatus) {
    beginObject()
    writeMembers(of: status.cluster)
    member("term", status.term.number)
    member("leader", status.leader)
    member("revision", status.revision.number)
    name("vip")
    if let vip = status.vip {
      beginObject()
      member("address", vip.address)
      member("holder", vip.holder)
      endObject()
    } else {
      null()
    }
    name("can_lose")
    value(status.canLose)
    member("level", UInt64(status.level.number))
    member("newest_level", UInt64(status.newestLevel.number))
    name("behind_newest_level")
    beginArray()
    for node in status.behindNewest { value(node.number) }
    endArray()
    name("nodes")
    beginArray()
    for node in status.nodes { write(node) }
    endArray()
    if !status.jointVoters.isEmpty {
      name("joint_voters")
      beginArray()
      for voters in status.jointVoters {
        beginArray()
        for node in voters { value(node.number) }
        endArray()
      }
      endArray()
    }
    if let addresses = status.addresses { write(addresses) }
    name("health")
    writeAssessment(of: status)
    endObject()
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
