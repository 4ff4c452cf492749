internal import RaftCore
internal import RaftTypes

/// Client writes that this node appended as leader, in any term, and has not yet responded to.
///
/// The writes are kept in sequences sorted by log index. A later term may reuse an index, so
/// several writes can be pending at the same index. Which one took effect is known only when that
/// index commits.
struct PendingWrites: Sendable {
  enum Outcome: Sendable {
    /// The write's entry was committed and is being applied.
    case applied(RequestID)
    /// Another entry was committed at that index, or an entry of a later term before it, so the
    /// write will never be applied (§5.3, Log Matching).
    case overwritten(RequestID)
  }

  private struct AppendedProposalQueue: Sendable {
    var writes: [AppendedProposal] = []
    var head = 0

    var isDone: Bool { head == writes.count }

    mutating func settle(while isDecided: (LogPosition) -> Bool, _ body: (AppendedProposal) -> Void)
    {
      while head < writes.count, isDecided(writes[head].position) {
        head += 1
        body(writes[head - 1])
      }
      if head > 1024, head * 2 > writes.count {
        writes.removeFirst(head)
        head = 0
      }
    }
  }

  private var sequences: [AppendedProposalQueue] = [AppendedProposalQueue()]

  var isEmpty: Bool { sequences.count == 1 && sequences[0].isDone }

  mutating func add(_ write: AppendedProposal) {
    let last = sequences.count - 1
    if let newest = sequences[last].writes.last, newest.position.index >= write.position.index {
      sequences.append(AppendedProposalQueue(writes: [write]))
    } else {
      sequences[last].writes.append(write)
    }
  }

  /// Calls `body` for each pending write that the committed `position` decides, reporting whether
  /// it was applied or overwritten.
  mutating func settle(_ position: LogPosition, _ body: (Outcome) -> Void) {
    func isDecided(_ own: LogPosition) -> Bool {
      own.index <= position.index || own.term < position.term
    }
    for i in sequences.indices {
      sequences[i].settle(while: isDecided) { write in
        body(write.position == position ? .applied(write.ticket) : .overwritten(write.ticket))
      }
    }
    if sequences.count > 1 {
      sequences = sequences.dropLast().filter { !$0.isDone } + sequences.suffix(1)
    }
  }

  /// Removes and returns the writes up to `index`, whose outcome is unknown because a snapshot
  /// replaced the log.
  mutating func forget(through index: LogIndex) -> [RequestID] {
    var requestIDs: [RequestID] = []
    for i in sequences.indices {
      sequences[i].settle(while: { $0.index <= index }, { requestIDs.append($0.ticket) })
    }
    return requestIDs
  }
}
