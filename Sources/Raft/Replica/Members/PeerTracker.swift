internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Tracks peers' feature levels and disk incarnations, and decides which peers to connect to.
struct PeerTracker: Sendable {
  /// Identifies the configuration from which the last peer set was built.
  private struct PeerSetMembershipVersion: Hashable {
    let configuration: LogIndex
    let isCommitted: Bool
    let level: FeatureLevel
    /// The first corrupt entry, unless it is known to be committed.
    let corrupt: LogIndex?
  }

  private var published: PeerSetMembershipVersion?
  /// The members in the last peer set, except those in `removed`.
  private var connected = SortedMap<NodeID, Member>()
  /// The members that this node recently removed as leader, and when to disconnect them.
  private var removed = SortedMap<NodeID, (member: Member, until: Instant)>()
  /// The highest feature level that each peer supports.
  private var levels = SortedMap<NodeID, FeatureLevel>()
  /// The disk incarnation (data directory identity) that each peer reported in its latest
  /// handshake. An entry is removed once this node is the leader and sees the same incarnation
  /// recorded in the membership.
  private var disks = SortedMap<NodeID, DiskIncarnation>()

  mutating func recordHandshake(_ peer: NodeID, supporting level: FeatureLevel) {
    levels[peer] = level
  }

  mutating func recordHandshake(
    _ peer: NodeID, on disk: DiskIncarnation, _ node: inout ReplicaState
  ) {
    disks[peer] = disk
    node.queue.inputs.append(.peerDisk(peer, disk))
  }

  /// If the membership does not yet record the peer's disk incarnation (data directory identity),
  /// reports it to the Raft core again. Only a leader acts on this report, and the first one, made
  /// at the handshake, may have preceded this node's election. The heartbeat reply shows that the
  /// peer is still connected.
  mutating func handleHeartbeatReply(from peer: NodeID, _ node: inout ReplicaState) {
    guard !disks.isEmpty, node.core.isLeader, let disk = disks[peer] else { return }
    if node.core.membership?.members[peer]?.incarnation == disk {
      disks[peer] = nil
    } else {
      node.queue.inputs.append(.peerDisk(peer, disk))
    }
  }

  /// Publishes the set of peers to connect to, based on the current Raft configuration. A removed
  /// member stays connected until the removal commits, because a leader that removes itself still
  /// needs acknowledgments for its last entry (pitfall 26). The leader stays connected until the
  /// member has stopped forwarding to it, so that every forwarded request gets a response. The
  /// repair of a corrupt entry needs the members of that entry's time.
  mutating func publishPeers(_ node: inout ReplicaState) {
    guard let index = node.core.configurations.effectiveIndex else { return }
    let current = PeerSetMembershipVersion(
      configuration: index, isCommitted: index <= node.core.commit, level: node.store.level,
      corrupt: node.core.log.faulty.first.flatMap { $0 > node.core.commit ? $0 : nil })
    if !removed.isEmpty, !removed.removeAll(where: { $1.until <= node.now }).isEmpty {
      published = nil
    }
    guard current != published, var members = node.core.membership?.members else { return }
    published = current
    for case let earlier? in [current.isCommitted ? nil : node.core.commit, current.corrupt] {
      for (id, member) in node.core.configurations.at(earlier)?.members ?? SortedMap()
      where members[id] == nil { members[id] = member }
    }
    for (id, member) in connected where members[id] == nil && node.core.isLeader {
      removed[id] = (member, node.now + node.settings.consensus.maxElectionTimeout * 2)
    }
    connected = members
    for (id, former) in removed where members[id] == nil { members[id] = former.member }
    node.effects.peers = PeerSet(members: members, configuration: index, level: current.level)
  }

  /// The members that are not known to support `level`.
  func nodes(below level: FeatureLevel, _ node: inout ReplicaState) -> [NodeID] {
    node.otherMembers.filter { levels[$0] ?? .oldestLive < level }
  }

  /// Raises the cluster's feature level to finish a rolling upgrade. Fails the request unless every
  /// member supports that level.
  func raiseLevel(
    to wanted: FeatureLevel?, _ requestID: RequestID, _ requests: inout ClientRequestCoordinator,
    _ node: inout ReplicaState
  ) {
    let target = wanted ?? .newest
    let outdated = nodes(below: target, &node).map { "\($0.number)" }
    if target > .newest {
      let message = "this binary does not support feature \(target): upgrade all nodes first"
      requests.fail(requestID, .badRequest(message), &node)
    } else if target <= node.store.level {
      requests.finish(requestID, .levelRaised(node.store.level), &node)
    } else if outdated.isEmpty {
      node.queue.proposals.append(Proposal(ticket: requestID, payload: .level(target)))
    } else {
      let message =
        "cannot raise the feature level: node \(outdated.joined(separator: ", ")) is "
        + "unreachable or runs an older version; upgrade and start every member first, or "
        + "remove the failed ones"
      requests.fail(requestID, .badRequest(message), &node)
    }
  }
}

extension FeatureLevel {
  /// The text after "this node" that tells the operator to upgrade a cluster at this level.
  package var upgradeDemand: String {
    "serves only from feature \(Self.oldestLive), and the cluster is at \(self); run kvctl cluster "
      + "upgrade"
  }
}

extension ReplicaState {
  /// Whether this node is the leader, and `peer` is in neither its latest nor its committed
  /// configuration.
  func hasRemoved(_ peer: NodeID) -> Bool {
    core.membership?.members.keys.contains(peer) == false && core.isLeader
      && core.configurations.at(core.commit)?.members[peer] == nil
  }

  /// The member list. Only the leader can include each member's match index.
  var membershipResponse: ClientReply.Body {
    guard let membership = core.membership, let index = core.configurations.effectiveIndex else {
      return .failed(
        .transient(.starting, "this node has not received the member list yet; use another node"))
    }
    var matches = SortedMap<NodeID, LogIndex>()
    if case .leader(let leadership) = core.role {
      matches = SortedMap(leadership.progress.map { ($0.0, $0.1.match) })
      matches[settings.id] = core.log.durable
    }
    return .membership(
      MembershipView(
        membership: membership, index: index, isCommitted: index <= core.commit,
        leader: core.leader, last: core.log.last.index, matches: matches))
  }
}
