internal import ClientProtocol
internal import Determinism
internal import JSONText
internal import RaftTypes

extension JSONWriter {
  /// Writes a node's virtual IP status.
  mutating func write(_ report: VIPReport) {
    beginObject()
    member("mode", report.mode.rawValue)
    name("endpoints")
    beginArray()
    for endpoint in report.endpoints { value(endpoint) }
    endArray()
    member("interface", orNull: report.interface)
    member("tier", report.tier.rawValue)
    member("remark", report.remark)
    member("hardware", orNull: report.hardware)
    member("holds", report.heldTerm != nil)
    member("held_term", orNull: report.heldTerm?.number)
    member("lease_left_ms", orNull: report.leaseLeftMilliseconds)
    member("announced_ms_ago", orNull: report.announcedMillisecondsAgo)
    member("conflicts", report.conflicts)
    name("last_conflict")
    if let conflict = report.lastConflict {
      beginObject()
      member("hardware", conflict.hardware)
      member("ms_ago", conflict.millisecondsAgo)
      endObject()
    } else {
      null()
    }
    endObject()
  }

  /// Writes the history of virtual IP claims, oldest first. Times are the timestamps of the Raft
  /// log entries, in Unix milliseconds.
  mutating func write(_ history: VIPClaimHistory) {
    beginObject()
    name("claims")
    beginArray()
    for entry in history.entries {
      beginObject()
      member("term", entry.term.number)
      member("node", entry.claim.node.number)
      member("tier", entry.claim.tier.rawValue)
      member("claimed_ms", entry.claimedAt.milliseconds)
      member("held_ms", orNull: entry.heldAt?.milliseconds)
      member("released_ms", orNull: entry.releasedAt?.milliseconds)
      if let downtime = entry.downtime { member("downtime_ms", downtime.milliseconds) }
      endObject()
    }
    endArray()
    endObject()
  }

  private mutating func member(_ name: StaticString, orNull text: String?) {
    self.name(name)
    if let text { value(text) } else { null() }
  }

  mutating func member(_ name: StaticString, orNull number: UInt64?) {
    self.name(name)
    if let number { value(number) } else { null() }
  }
}
