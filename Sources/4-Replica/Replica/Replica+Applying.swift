internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

// Committed entries become state, in order, and answers to the clients who wait for them.
extension Replica {
  mutating func apply(_ entries: [Entry]) {
    for entry in entries {
      precondition(
        entry.index == store.appliedIndex.next,
        "Replica: entry \(entry.position) does not follow \(store.appliedIndex)")
      if case .level(let level) = entry.payload, level > .newest {
        // What follows may mean something else than this program would take it for.
        effects.fault = .unknownLevel(level, at: entry.index)
        break
      }
      let result = store.apply(entry)
      if !writes.isEmpty { settle(entry.position, result) }
      switch entry.payload {
      case .command(let bytes): marking.count(bytes.count, at: now)
      case .genesis(let cluster, _): self.cluster = cluster
      case .membership(let membership): effects.events.append(.changedMembership(membership))
      case .termStart, .address: break
      case .level(let level): effects.events.append(.changedLevel(level))
      case .snapshotMark: cutView(at: entry)
      }
    }
    if settings.makesBackups { effects.applied += entries }
    hasApplied = true
    lastApplied = now
    answerReady()
    if rights.seen != store.rightsHash { judgeWatches() }
    wakeWatches()
    proposeMark()
  }

  private mutating func settle(_ position: LogPosition, _ result: CommandResult?) {
    var lost: [Ticket] = []
    var applied: Ticket?
    writes.settle(position) { fate in
      switch fate {
      case .applied(let ticket): applied = ticket
      case .overwritten(let ticket): lost.append(ticket)
      }
    }
    if let applied {
      if let result {
        finish(applied, .written(result))
      } else if case .changeMembership? = calls[applied]?.call.request {
        answerMembership(applied)
      } else if case .raiseLevel? = calls[applied]?.call.request {
        finish(applied, .levelRaised(store.level))
      }
    }
    // Their entries will never be committed, so they may be proposed again.
    for ticket in lost { enqueue(ticket) }
  }
}
