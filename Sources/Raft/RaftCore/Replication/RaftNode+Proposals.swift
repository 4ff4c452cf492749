internal import Determinism
internal import RaftTypes

// How a client's write enters the leader's log (§5.3).
extension RaftNode {
  mutating func propose(_ proposals: [Proposal], _ time: LogTime) {
    switch role.leadership?.transfer {
    case nil: reject(proposals, .notLeader)
    case .catchingUp, .releasingAddress, .handedOver: park(proposals)
    case .some(.none) where isOverloaded: admitOnlySmallProposals(proposals, time)
    case .some(.none): appendAsLeader(proposals, time, announce: true)
    }
  }

  private var isOverloaded: Bool {
    role.leadership?.uncommittedBytes ?? 0 > settings.limits.uncommittedBytes
  }

  private mutating func admitOnlySmallProposals(_ proposals: [Proposal], _ time: LogTime) {
    let limit = settings.limits.uncommittedBytes + settings.limits.smallProposalReserveBytes
    guard role.leadership?.uncommittedBytes ?? 0 <= limit else {
      return reject(proposals, .overloaded)
    }
    func isSmall(_ proposal: Proposal) -> Bool {
      guard case .command(let bytes) = proposal.payload else { return true }
      return bytes.count <= Limits.smallProposalBytes
    }
    reject(proposals.filter { !isSmall($0) }, .overloaded)
    appendAsLeader(proposals.filter(isSmall), time, announce: true)
  }

  /// Appends proposals to the local log in the current term. They are sent to the followers at the
  /// end of the current call to `step`.
  mutating func appendAsLeader(_ proposals: [Proposal], _ time: LogTime, announce: Bool) {
    logTime = max(logTime, time, clock)
    var entries: [Entry] = []
    entries.reserveCapacity(proposals.count)
    var weight = 0
    var index = log.last.index
    for proposal in proposals {
      index = index.next
      let entry = Entry(
        position: LogPosition(term: term, index: index), logTime: logTime,
        payload: proposal.payload)
      weight += entry.weight
      entries.append(entry)
      if announce {
        effects.appended.append(AppendedProposal(ticket: proposal.ticket, position: entry.position))
      }
    }
    guard !entries.isEmpty else { return }
    effects.logWrites.append(log.append(entries))
    for entry in entries { configurations.record(entry) }
    role.leadership?.uncommittedBytes += weight
    appendedBytes += weight
  }
}
