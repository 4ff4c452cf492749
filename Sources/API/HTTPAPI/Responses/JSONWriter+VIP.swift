internal import ClientProtocol
internal import Determinism
internal import JSONText
internal import RaftTypes

extension JSONWriter {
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

  mutating func member(_ name: StaticString, orNull number: UInt64?) {
    self.name(name)
    if let number { value(number) } else { null() }
  }
}
