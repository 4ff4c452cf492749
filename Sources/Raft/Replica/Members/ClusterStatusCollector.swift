internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import WriteAheadLog

/// Builds this node's status, and the cluster's from the reports of all members.
struct ClusterStatusCollector: Sendable {
  private struct PendingRequest: Sendable {
    let sequence: UInt64
    let wallClock: LogTime
    var reports: SortedMap<NodeID, NodeStatusReport>
  }

  var duplicates = DuplicateNodeTracker()
  /// Why this node's backups fail.
  var backupError: String?
  var backupComparison: (isDone: Bool, rollback: Revision?) = (false, nil)
  var host: (details: NodeProcessInfo, conditions: [NodeCondition])?
  private var pending = ChunkedMap<RequestID, PendingRequest>()
  /// The pending requests by sequence number. All have the same timeout, so they expire in order.
  private var deadlines = ChunkedMap<UInt64, (requestID: RequestID, time: Instant)>()
  private var lastSequence: UInt64 = 0

  var nextDeadline: Instant {
    var first = Instant.distantFuture
    deadlines.visit { _, deadline in
      first = deadline.time
      return false
    }
    return first
  }

  func expired(at now: Instant) -> [RequestID] {
    var expired: [RequestID] = []
    deadlines.visit { _, deadline in
      guard now >= deadline.time else { return false }
      expired.append(deadline.requestID)
      return true
    }
    return expired
  }

  /// Sends a status request to every other member.
  /// - Returns: Whether the status is already complete, because there are no other members.
  mutating func begin(
    _ requestID: RequestID, id: UInt64, _ own: NodeStatusReport, _ node: inout ReplicaState
  ) -> Bool {
    lastSequence += 1
    deadlines[lastSequence] = (requestID, node.now + node.settings.statusTimeout)
    var own = own
    own.status.details?.clockOffsetSeconds = 0
    pending[requestID] = PendingRequest(
      sequence: lastSequence, wallClock: node.wallClock,
      reports: SortedMap([(node.settings.id, own)]))
    let request = PeerRPCMessage(id: id, bytes: NodeStatusReport.query)
    for peer in node.otherMembers { node.send(.statusRequest(request), to: peer) }
    return node.otherMembers.isEmpty
  }

  /// Stores a peer's status report.
  /// - Returns: Whether all members have now reported.
  mutating func receive(
    _ bytes: Bytes, from peer: NodeID, for requestID: RequestID, _ node: inout ReplicaState
  ) -> Bool {
    guard var report = try? NodeStatusReport(decoding: bytes), report.status.id == peer else {
      return false
    }
    if let clock = report.clock, let sent = pending[requestID]?.wallClock {
      // The peer read its clock between the request and now, so a slow reply shows no offset.
      let nearest = min(max(clock, sent), node.wallClock)
      let offset = Int64(clamping: clock.milliseconds) - Int64(clamping: nearest.milliseconds)
      report.status.details?.clockOffsetSeconds = Int32(clamping: offset / 1000)
    }
    _ = pending.update(requestID) { $0.reports[peer] = report }
    return pending[requestID]?.reports.count ?? 0 > node.otherMembers.count
  }

  /// Builds the cluster status from the reports received so far.
  mutating func finish(
    _ requestID: RequestID, _ own: NodeStatus, outdatedNodes: [NodeID], _ node: inout ReplicaState
  ) -> ClusterStatus? {
    guard let request = pending.remove(requestID) else { return nil }
    deadlines.remove(request.sequence)
    let reports = request.reports
    let members = node.core.membership?.members ?? SortedMap()
    var nodes = members.values.map { member in
      var status = reports[member.id]?.status ?? Self.unreachable(member)
      status.memberStatus = node.memberStatus(of: member.id)
      return status
    }
    if members[own.id] == nil { nodes.append(own) }
    let holder = reports.values.first { $0.holdsAddress }?.status
    // The holder's setting may differ from this node's, as halfway through changing the VIP.
    let vip = node.settings.virtualAddress.map {
      VirtualAddressStatus(address: holder?.details?.vipAddress ?? $0, holder: holder?.id)
    }
    var status = ClusterStatus(
      cluster: node.cluster ?? ClusterID(0, epoch: 0), term: node.core.term,
      leader: node.core.leader, revision: node.store.revision, vip: vip, nodes: nodes,
      canLose: Self.spareVoters(reports, &node), level: node.store.level,
      behindNewest: outdatedNodes)
    if let membership = node.core.membership, let outgoing = membership.outgoing {
      status.jointVoters = [outgoing, membership.voters]
    }
    status.addresses = node.core.leader.flatMap { reports[$0]?.addresses }
    return status
  }

  /// The number of further voter failures that the cluster tolerates. Zero without the leader's
  /// report, because only the leader tracks replication progress.
  private static func spareVoters(
    _ reports: SortedMap<NodeID, NodeStatusReport>, _ node: inout ReplicaState
  ) -> Int {
    guard let membership = node.core.membership, let id = node.core.leader, let leader = reports[id]
    else { return 0 }
    return Quorum.spare(in: membership) { voter in
      guard let report = reports[voter], report.status.canStore else { return false }
      // Do not count a voter in an older term. It may have restarted from an old copy of its data
      // directory without the leader having detected that yet.
      guard report.status.term >= leader.status.term else { return false }
      return leader.upToDateVoters.contains(voter)
    }
  }

  private static func unreachable(_ member: Member) -> NodeStatus {
    NodeStatus(
      id: member.id, pid: 0, clientAddress: member.clientAddress,
      peerAddress: member.peerAddress, role: .unknown, term: .zero, lastIndex: .zero,
      commitIndex: .zero, appliedIndex: .zero, snapshotIndex: .zero, stateHash: 0,
      revision: Revision(0), keys: 0, diskBytes: 0, reachable: false)
  }

  func ownStatus(_ node: ReplicaState, vip: NodeCondition?) -> NodeStatus {
    let id = node.settings.id
    var status = NodeStatus(
      id: id, pid: node.settings.pid, clientAddress: node.settings.clientAddress,
      peerAddress: node.settings.peerAddress, role: node.statusRole, term: node.core.term,
      lastIndex: node.core.log.last.index, commitIndex: node.core.commit,
      appliedIndex: node.store.appliedIndex,
      snapshotIndex: node.core.snapshot?.position.index ?? .zero, stateHash: node.store.stateHash,
      revision: node.store.revision, keys: UInt64(node.store.statistics.keys),
      diskBytes: node.diskBytes, reachable: true, memberStatus: node.memberStatus(of: id))
    status.details = host?.details
    status.makesBackups = node.settings.makesBackups
    status.conditions = (host?.conditions ?? []) + duplicates.conditions(of: id, at: node.now)
    if let vip { status.conditions.append(vip) }
    status.conditions += ownConditions(node)
    return status
  }

  private func ownConditions(_ node: ReplicaState) -> [NodeCondition] {
    var found: [NodeCondition] = []
    func add(_ code: HealthCode, _ message: String) { found.append(NodeCondition(code, message)) }
    if node.awaitsUpgrade { add(.levelTooLow, node.store.level.upgradeDemand) }
    if node.diskIsFull {
      let cause = node.diskShortage.explanation
      add(.diskFull, "has a full disk, and rejects writes while it leads\(cause)")
    } else if node.diskIsHung {
      add(.diskHung, "has a disk that does not respond; check the storage device")
    }
    if node.hasSnapshotFailed {
      add(
        .snapshotFailed,
        "could not write its latest snapshot; check its log and its free disk space"
          + (node.snapshotShortage?.explanation ?? ""))
    }
    if node.isMemoryLow {
      add(.memoryFull, "is at its memory.limit, and rejects puts while it leads")
    }
    let corrupt = StatusPhrase.corruptLog
    if let index = node.core.log.faulty.first {
      add(
        .logCorrupt,
        "\(corrupt) entry at index \(index.number), and cannot lead until a peer repairs it")
    } else if node.core.log.last < node.core.lostEnd {
      add(
        .logCorrupt,
        "\(corrupt) that has lost its last entries, up to index \(node.core.lostEnd.index.number), "
          + "and votes only for a node that has them")
    }
    if !node.core.isStateValid {
      add(.stateCorrupt, "has a corrupt state, and serves no reads until it is replaced")
    }
    if let bound = backupComparison.rollback, node.store.revision < bound {
      add(
        .rolledBack,
        "has backups of writes that the cluster has lost, as after a rollback of its disks; "
          + "revisions below \(bound.number) may be issued twice: run kvctl cluster raise-revision")
    }
    if let backupError { add(.backupFailing, "has a backup problem: \(backupError.prefix(200))") }
    let id = node.settings.id
    if node.store.services.drained.contains(id) {
      add(.drained, "is drained; to return it to service, run kvctl node undrain \(id.number)")
    }
    let (log, own) = (
      node.store.appliedTime.milliseconds / 60_000, node.wallClock.milliseconds / 60_000
    )
    if node.wallClock > .zero, log > own + 1 {
      add(
        .clockSkew,
        "has a clock that is \(log - own) minutes behind the latest Raft log timestamp; "
          + "check NTP on this node and on previous leaders")
    }
    return found
  }
}

extension ReplicaState {
  fileprivate func memberStatus(of node: NodeID) -> MemberStatus {
    core.membership.map { MemberStatus(of: node, in: $0) } ?? .nonMember
  }

  fileprivate var statusRole: NodeStatus.Role {
    switch core.role {
    case .leader: .leader
    case .candidate: .candidate
    case .preCandidate: .preCandidate
    case .follower: core.membership?.isVoter(settings.id) == true ? .follower : .learner
    }
  }
}
