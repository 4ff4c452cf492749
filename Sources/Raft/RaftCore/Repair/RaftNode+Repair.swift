internal import Determinism
internal import RaftTypes

// Repairs corrupt log entries when there is no leader. A node with such entries cannot campaign, so
// it requests them from all members. A position uniquely identifies an entry (§5.3), so any
// member's copy is valid.
//
// A member may instead reply that it never stored the entry, which is called a denial. If a
// majority sends denials, each from a later term than this node's, no commit depended on this
// node's copy. The node can then discard the entry.
//
// A power failure can tear the same write on a majority, so that too few members are left to deny
// it. A node therefore also discards an entry of its last write if no voter has an intact copy.
extension RaftNode {
  /// Whether this node has corrupt entries that it must fetch from peers.
  var wantsRepair: Bool { !log.faulty.isEmpty && repairMembers.contains(id) }

  /// The nodes to send repair requests to: the current members and, if the first corrupt entry may
  /// be uncommitted, the members at its index, whose replies are needed to discard it.
  private var repairMembers: [NodeID] {
    let members = Array(membership?.members.keys ?? [])
    guard let index = log.faulty.first, index > commit, let earlier = configurations.at(index)
    else { return members }
    return members + earlier.members.keys.filter { !members.contains($0) }
  }

  /// Requests the corrupt entries from all members.
  mutating func startRepair() {
    rejectForwardedReads()
    role = .follower(Follower(leader: nil, deadline: nextElectionDeadline()))
    if let position = unrecoverableTornEntry {
      return discard(from: position.index, .torn)
    }
    (denials, corruptPeers) = (SortedMap(), SortedMap())
    for peer in repairMembers where peer != id { requestRepair(from: peer) }
  }

  /// The first corrupt entry, if it may be a torn write and, in the round that has just ended,
  /// every other voter denied it or requested it too.
  ///
  /// A torn entry was never acknowledged. If the entry was committed nevertheless, then the last
  /// write of a majority was corrupted, and waiting could not bring it back.
  private var unrecoverableTornEntry: LogPosition? {
    guard let index = log.faulty.first, let possiblyTornFrom, index >= possiblyTornFrom,
      index > commit, let corruptPeers, let term = log.term(at: index),
      let membership = configurations.at(index)
    else { return nil }
    let lacking = [id] + (denials[index] ?? []) + (corruptPeers[index] ?? [])
    let voters = membership.voters + (membership.outgoing ?? [])
    // A sole voter must hear from the learners too. One faulty disk could otherwise drop an entry
    // that they have applied, or the very entry that made one of them a voter.
    let holders = voters.count == 1 ? Array(membership.members.keys) : voters
    return holders.allSatisfy(lacking.contains) ? LogPosition(term: term, index: index) : nil
  }

  private mutating func recordCorruptCopy(of index: LogIndex, at peer: NodeID) {
    guard index == log.faulty.first, let peers = corruptPeers.map({ $0[index] ?? [] }),
      !peers.contains(peer)
    else { return }
    corruptPeers?[index] = peers + [peer]
  }

  mutating func requestRepair(from peer: NodeID) {
    let wanted = log.faulty.prefix(RepairRequest.maxPositions).compactMap { index in
      log.term(at: index).map { LogPosition(term: $0, index: index) }
    }
    send(.repairRequest(RepairRequest(wanted: wanted)), to: peer)
  }

  mutating func handle(_ request: RepairRequest, from peer: NodeID, in requesterTerm: Term) {
    var found: [Entry] = []
    var weight = 0
    var absent: [LogPosition] = []
    var onDisk: [LogPosition] = []
    for position in request.wanted {
      switch log.slot(at: position.index) {
      case .entry(let entry)? where entry.position == position:
        weight += entry.weight
        if weight <= settings.limits.appendBytes || found.isEmpty { found.append(entry) }
      case .faulty(position)?: recordCorruptCopy(of: position.index, at: peer)
      case .onDisk(position)?: onDisk.append(position)
      case .entry?, .onDisk?, .faulty?: absent.append(position)
      case nil: if position.index > log.last.index { absent.append(position) }
      }
    }
    // Do not report entries as never stored if this node's disk may have lost them.
    if log.last < lostEnd { absent.removeAll { $0.index <= lostEnd.index } }
    if !prepareDenial(of: absent, in: requesterTerm) { absent = [] }
    // Read from disk only if no requested entry is in memory. Otherwise reply now with the entries
    // found; the peer requests the rest again.
    if found.isEmpty { readForRepair(onDisk, for: peer) }
    guard !found.isEmpty || !absent.isEmpty else { return }
    send(.repairReply(RepairReply(entries: found, absent: absent)), to: peer)
  }

  /// Returns whether this node may report that it never stored the `absent` entries.
  ///
  /// The report may make the requester discard its own copies. A leader that already counted those
  /// copies toward a quorum must then be unable to replicate the entries to this node and commit
  /// them. To fence off such a leader, this node first persists a term higher than the requester's.
  ///
  /// Returns false while a leader is active, or if the local disk may have lost entries.
  private mutating func prepareDenial(of absent: [LogPosition], in requesterTerm: Term) -> Bool {
    guard let newest = absent.map(\.term).max(), mayVote, now >= earliestVoteTime, !hasActiveLeader
    else {
      return false
    }
    let bound = max(newest, requesterTerm)
    if term <= bound { becomeFollower(nil, in: bound.next) }
    return true
  }

  mutating func handle(_ reply: RepairReply, from peer: NodeID, in replyTerm: Term) {
    let repaired = reply.entries.filter { log.slot(at: $0.index) == .faulty($0.position) }
    if !repaired.isEmpty {
      effects.logWrites.append(log.fill(repaired))
      for entry in repaired {
        configurations.record(entry)
        logTime = max(logTime, entry.logTime)
      }
    }
    restore(from: reply, of: peer)
    if replyTerm > term { for position in reply.absent { recordDenial(position, by: peer) } }
    if !repaired.isEmpty, leader == nil, wantsRepair { requestRepair(from: peer) }
  }

  /// Records that `peer` never stored an entry that is corrupt on this node. Discards the entry
  /// once a majority has reported the same.
  ///
  /// To see why this is safe, suppose that a leader commits the entry in term T. Majorities
  /// overlap, so one of the reporting peers acknowledges the entry in T. It must do so after its
  /// report, because committed entries are never removed. T is therefore at least the term of the
  /// report, which is later than any term in which this node acknowledged entries. So the commit
  /// did not count this node's copy.
  ///
  /// Only the first corrupt entry is handled this way. It may be a configuration entry, so the set
  /// of voters for later entries is unknown.
  private mutating func recordDenial(_ position: LogPosition, by peer: NodeID) {
    guard leader == nil, !isLeader, position.index > commit, position.index == log.faulty.first,
      log.slot(at: position.index) == .faulty(position),
      let membership = configurations.at(position.index)
    else { return }
    var deniers = denials[position.index] ?? []
    if !deniers.contains(peer) { deniers.append(peer) }
    denials[position.index] = deniers
    // This node once stored the entry, so exclude it from the majority that never stored it.
    let tally = Quorum.tally(in: membership) { $0 != id && deniers.contains($0) ? true : nil }
    guard tally == .won else { return }
    discard(from: position.index, .denied)
  }

  /// Reports that the log is about to be truncated at `index`, if that drops a corrupt entry.
  mutating func reportDiscard(from index: LogIndex, _ reason: DiscardedEntries.Reason) {
    guard let corrupt = log.faulty.last, corrupt >= index, let first = log.slot(at: index) else {
      return
    }
    effects.discarded.append(
      DiscardedEntries(first: first.position, last: log.last, reason: reason))
  }

  private mutating func discard(from index: LogIndex, _ reason: DiscardedEntries.Reason) {
    reportDiscard(from: index, reason)
    log.abandon(from: index)
    configurations.truncate(from: index)
    (denials, corruptPeers) = (SortedMap(), nil)
  }
}
