internal import RaftTypes

/// Tracks how much of the log is on disk. Writes complete in order, so the completion of one write
/// implies that all earlier writes are complete. If entries are replaced while their write is in
/// flight, the completion of that write does not make their indexes count as stored (pitfall 13).
struct DurabilityTracker: Hashable, Sendable {
  private struct PendingWrite: Hashable, Sendable {
    let sequence: UInt64
    /// The position of the last appended entry, or nil if the write is not an append.
    let position: LogPosition?
    /// The last stored index once this write completes.
    var end: LogIndex
    /// The indexes of the corrupt entries that this write repairs.
    var filled: [LogIndex]
  }

  /// All entries up to this index are on disk, though some of their payloads may be corrupt.
  private(set) var stored: LogIndex
  // Log writes that storage has not completed yet, oldest first.
  private var pendingWrites: [PendingWrite] = []
  private var nextSequence: UInt64 = 1

  init(stored: LogIndex) { self.stored = stored }

  var isWriting: Bool { !pendingWrites.isEmpty }

  /// The lowest index of a corrupt entry whose repair is still being written to disk.
  var firstPendingRepair: LogIndex? {
    pendingWrites.reduce(nil) { first, write in
      guard let filling = write.filled.first else { return first }
      return min(first ?? filling, filling)
    }
  }

  /// Assigns the change a sequence number and tracks it until storage completes it.
  mutating func begin(_ change: LogWrite.Change) -> LogWrite {
    let write = LogWrite(sequence: nextSequence, change: change)
    nextSequence += 1
    switch change {
    case .append(let entries):
      guard let last = entries.last?.position else { return write }
      pendingWrites.append(
        PendingWrite(sequence: write.sequence, position: last, end: last.index, filled: []))
    case .fill(let entries):
      pendingWrites.append(
        PendingWrite(
          sequence: write.sequence, position: nil, end: stored, filled: entries.map(\.index)))
    case .reset(let snapshot):
      // The snapshot is already durable, so everything up to its index counts as stored, even
      // before the write that resets the log completes.
      stored = snapshot.position.index
      pendingWrites = [
        PendingWrite(sequence: write.sequence, position: nil, end: stored, filled: [])
      ]
    }
    return write
  }

  /// Marks the completed write and all earlier writes as durable. The completion is ignored if its
  /// log position differs from that of the pending append with the same sequence number.
  mutating func complete(_ completion: LogWriteCompletion) {
    var done = 0
    while done < pendingWrites.count, pendingWrites[done].sequence <= completion.sequence {
      let write = pendingWrites[done]
      if write.sequence == completion.sequence, let position = write.position,
        position != completion.position
      {
        return
      }
      done += 1
    }
    for write in pendingWrites[..<done] { stored = max(stored, write.end) }
    pendingWrites.removeFirst(done)
  }

  /// Stops counting entries from `index` on as stored or being stored, because they are being
  /// replaced.
  mutating func invalidate(from index: LogIndex) {
    stored = min(stored, index.previous)
    for offset in pendingWrites.indices {
      pendingWrites[offset].end = min(pendingWrites[offset].end, index.previous)
      pendingWrites[offset].filled.removeAll { $0 >= index }
    }
  }

  /// Counts all entries up to `index` as stored, because a durable snapshot covers them.
  mutating func compact(through index: LogIndex) {
    stored = max(stored, index)
    for offset in pendingWrites.indices { pendingWrites[offset].filled.removeAll { $0 <= index } }
  }
}
