internal import BinaryCodec
package import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

/// A cluster status for which the nodes' reports are being collected.
struct Gathering: Sendable {
  let deadline: Instant
  var reports: SortedMap<NodeID, NodeReport>
}

// The status of the cluster: this node asks every member and waits a moment for the answers.
extension Replica {
  mutating func gather(_ ticket: Ticket) {
    let report = ownReport
    var reports = SortedMap<NodeID, NodeReport>()
    reports[settings.id] = report
    calls.move(ticket, to: .gathering)
    gatherings[ticket] = Gathering(
      deadline: now + settings.statusPatience, reports: reports)
    for peer in core.membership?.members.keys ?? [] where peer != settings.id {
      let question = PeerCall(id: ticket &+ lifeMark, bytes: NodeReport.question)
      send(.statusRequest(question), to: peer)
    }
    closeIfComplete(ticket)
  }

  mutating func statusAnswered(_ reply: PeerCall, from peer: NodeID) {
    guard let report = try? NodeReport(decoding: reply.bytes), report.status.id == peer else {
      return
    }
    let ticket = reply.id &- lifeMark
    _ = gatherings.update(ticket) { $0.reports[peer] = report }
    closeIfComplete(ticket)
  }

  mutating func closeGatherings() {
    guard !gatherings.isEmpty else { return }
    let due = gatherings.filter { now >= $0.1.deadline }.map(\.0)
    for ticket in due { close(ticket) }
  }

  private mutating func closeIfComplete(_ ticket: Ticket) {
    guard let gathering = gatherings[ticket],
      gathering.reports.count >= core.membership?.members.count ?? 1
    else { return }
    close(ticket)
  }

  private mutating func close(_ ticket: Ticket) {
    guard let gathering = gatherings.remove(ticket) else { return }
    finish(ticket, .status(status(of: gathering.reports)))
  }

  private func status(of reports: SortedMap<NodeID, NodeReport>) -> ClusterStatus {
    let members = core.membership?.members ?? SortedMap()
    var nodes = members.values.map { member in
      var node = reports[member.id]?.status ?? Self.unreachable(member)
      node.standing = standing(of: member.id)
      return node
    }
    if members[settings.id] == nil { nodes.append(ownReport.status) }
    let holder = reports.values.first { $0.holdsAddress }?.status.id
    return ClusterStatus(
      cluster: cluster ?? ClusterID(0, epoch: 0), term: core.term, leader: core.leader,
      revision: store.revision,
      vip: settings.virtualAddress.map { VirtualAddressStatus(address: $0, holder: holder) },
      nodes: nodes,
      canLose: spare(by: reports), level: store.level,
      behindNewest: self.members(behind: .newest))
  }

  /// How many more voters may fail before writes stop. Only the leader knows who keeps up with its
  /// log, so without its word the answer is none.
  private func spare(by reports: SortedMap<NodeID, NodeReport>) -> Int {
    guard let membership = core.membership, let leader = core.leader,
      let word = reports[leader]
    else { return 0 }
    return Quorum.spare(in: membership) { voter in
      guard let report = reports[voter] else { return false }
      // A released leader does not say: then whoever has all that it committed counts.
      return word.votersInStep?.contains(voter)
        ?? (report.status.lastIndex >= word.status.commitIndex)
    }
  }

  private static func unreachable(_ member: Member) -> NodeStatus {
    NodeStatus(
      id: member.id, pid: 0, clientAddress: member.clientAddress,
      peerAddress: member.peerAddress, role: .unknown, term: .zero, lastIndex: .zero,
      commitIndex: .zero, appliedIndex: .zero, snapshotIndex: .zero, stateHash: 0,
      revision: Revision(0), keys: 0, diskBytes: 0, reachable: false)
  }

  var ownReport: NodeReport {
    NodeReport(
      status: ownStatus, holdsAddress: ownership.isHolding, votersInStep: core.votersInStep)
  }

  /// What this node reports about itself.
  package var ownStatus: NodeStatus {
    var status = NodeStatus(
      id: settings.id, pid: settings.pid, clientAddress: settings.clientAddress,
      peerAddress: settings.peerAddress, role: statusRole, term: core.term,
      lastIndex: core.log.last.index, commitIndex: core.commit,
      appliedIndex: store.appliedIndex,
      snapshotIndex: core.snapshot?.position.index ?? .zero, stateHash: store.stateHash,
      revision: store.revision, keys: UInt64(store.statistics.keys), diskBytes: diskBytes,
      reachable: true, standing: standing(of: settings.id))
    status.remarks = remarks
    return status
  }

  /// What a person should know of this node beyond its numbers.
  private var remarks: [String] {
    var remarks = copies.remarks(of: settings.id, at: now)
    if hold.terms != nil, let reason = addressAbsence {
      remarks.append("leads, and does not get the cluster's address: \(reason)")
    } else if hold.terms != nil, let reason = fitness.obstacle {
      remarks.append("could not hold the cluster's address: \(reason)")
    }
    if let backupFault { remarks.append("cannot make backups: \(backupFault.prefix(200))") }
    if store.services.drained.contains(settings.id) {
      remarks.append("is drained, until kvctl node undrain \(settings.id.number)")
    }
    let behind = store.appliedTime.milliseconds / 60_000
    let own = wallClock.milliseconds / 60_000
    if wallClock > .zero, behind > own + 1 {
      remarks.append(
        "has a clock that is \(behind - own) minutes behind the log's time: its date is wrong, or "
          + "that of a former leader was")
    }
    return remarks
  }

  private func standing(of node: NodeID) -> Standing {
    core.membership.map { Standing(of: node, in: $0) } ?? .stranger
  }

  private var statusRole: NodeStatus.Role {
    switch core.role {
    case .leader: .leader
    case .candidate: .candidate
    case .preCandidate: .preCandidate
    case .follower: core.membership?.isVoter(settings.id) == true ? .follower : .learner
    }
  }
}

// What the node's own interfaces show without asking anybody.
extension Replica {
  package var ownStamp: ReplyStamp { stamp }
  package var isDiskFull: Bool { diskIsFull }
  package var holdsAddress: Bool { ownership.isHolding }

  /// Entries that the cluster has committed, by a leader's word, and this node has not applied:
  /// they may not even be in its log yet.
  package var lag: Int { core.chosen.distance(from: store.appliedIndex) }

  /// Whether `lag` says all. A new leader's heartbeats name no more than this node has acknowledged
  /// to it, which at first is nothing.
  package var hasAppliedInTerm: Bool { core.log.term(at: store.appliedIndex) == core.term }

  /// Why this node could not hold the address if it led; nil: nothing is in the way.
  package var addressObstacle: String? { fitness.obstacle }
}
