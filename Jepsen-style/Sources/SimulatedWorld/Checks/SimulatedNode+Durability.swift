internal import Determinism
internal import Exemptions
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

extension SimulatedNode {
  /// Checks that outgoing acknowledgments and votes are backed by durable state (Raft §5.2, §5.3).
  /// - Returns: The exemption that the frame needs, if any.
  func checkDurability(of frame: PeerFrame) throws(SimulationViolation) -> SimulatorExemption? {
    guard case .raft(let envelope) = frame, let process else { return nil }
    switch envelope.message {
    case .appendReply(.accepted(let durable)):
      let snapshot = process.storage.snapshot?.index ?? .zero
      // An acknowledgment can be delayed until a hard state write finishes, and a newer leader may
      // replace the entry in the meantime. For an acknowledgment from an older term, therefore,
      // require only that the entry was durable at some point.
      let isLate = envelope.term < process.view.term
      let log = process.storage.durable
      let isDurable = durable.index <= snapshot || log.contains(durable)
      guard isDurable || (isLate && log.wasReplaced(durable)) else {
        throw SimulationViolation(
          "\(id) acknowledges \(durable), its disk ends at \(process.storage.synced)")
      }
      acknowledged[envelope.term] = max(acknowledged[envelope.term] ?? .zero, durable.index)
      if !isDurable { return .lateAcknowledgement }
    case .voteReply(let reply) where reply.granted: try checkVote(envelope.term, for: envelope.to)
    case .voteRequest: try checkVote(envelope.term, for: id)
    case .repairReply(let reply):
      let denied = reply.absent.filter { process.storage.durable.contains($0) }
      if denied.isEmpty { return nil }
      // Skip the check if the node has known a leader in the repair reply's term or later. While
      // the reply was waiting for a hard state write to finish, that leader may have sent an entry
      // that the reply lists as missing.
      guard process.truncationChecker.lastTermWithLeader < envelope.term else { return .lateDenial }
      // A node may report an entry as missing although it is still on disk, in two cases: the entry
      // is being overwritten, or the node discarded it because a majority lacked it (decision 25).
      let voided = process.truncationChecker.discardedFrom ?? LogIndex(.max)
      for position in denied where position.index < voided && !isReplacing(position.index) {
        throw SimulationViolation("\(id) denies \(position), which its disk has")
      }
      return .denialOfDiscardedEntry
    case .preVoteRequest, .preVoteReply, .voteReply, .append, .appendReply, .heartbeat,
      .heartbeatReply, .snapshotChunk, .snapshotReply, .timeoutNow, .readIndexRequest,
      .readIndexReply, .repairRequest:
      break
    }
    return nil
  }

  // Checks that a vote is on disk before it is sent, and that the node votes only once per term. A
  // later term on disk also suffices, because the node can then never vote in this term again.
  private func checkVote(_ term: Term, for candidate: NodeID) throws(SimulationViolation) {
    guard hardState == HardState(term: term, vote: candidate) || hardState.term > term else {
      throw SimulationViolation(
        "\(id) votes for \(candidate) in \(term), its disk says \(hardState)")
    }
    if let index = termsOfFormerDisks.firstIndex(of: term),
      process?.replica.state.core.membership?.members[id]?.incarnation == incarnation
    {
      termsOfFormerDisks.remove(at: index)
    } else if let other = votes[term], other != candidate {
      throw SimulationViolation("\(id) votes for \(other) and for \(candidate) in \(term)")
    }
    votes[term] = candidate
  }
}
