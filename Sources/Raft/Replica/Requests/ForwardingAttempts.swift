internal import RaftCore
internal import RaftTypes

/// The forwarded calls whose outcome is not known yet, in the order in which they were sent.
struct ForwardingAttempts: Sendable {
  /// What this node's log can show about an attempt.
  enum Tracking: Hashable, Sendable {
    /// Nothing, because the call has no `ForwardedWriteID`.
    case untracked
    /// If the write is ever committed, this node will apply its entry.
    case complete
    /// An installed snapshot may include the write, so the absence of its entry proves nothing.
    case interrupted
  }

  struct Attempt: Sendable {
    let sequence: UInt64
    let requestID: RequestID
    let leader: NodeID
    let term: Term
    /// An index that was committed when the call was sent, and so precedes the call's entry.
    let committed: LogIndex
    var tracking: Tracking
    var isOpen = true

    var isTracked: Bool { tracking != .untracked }
  }

  /// Sorted by sequence number, and therefore by term. Removing an attempt only clears `isOpen`,
  /// and such attempts are deleted in batches, so that removal takes amortized constant time.
  private var attempts: [Attempt] = []
  /// The index of the first open attempt.
  private var head = 0
  /// Where `removeTracked` resumes: all tracked attempts before this index have ended. Starting at
  /// `head` would rescan the ended attempts behind one slow untracked call for every entry.
  private var trackedHead = 0
  private var openCount = 0
  private(set) var trackedCount = 0

  private var oldest: Attempt? { head < attempts.count ? attempts[head] : nil }

  mutating func append(_ attempt: Attempt) {
    attempts.append(attempt)
    openCount += 1
    if attempt.isTracked { trackedCount += 1 }
  }

  subscript(sequence: UInt64) -> Attempt? { index(of: sequence).map { attempts[$0] } }

  func contains(where predicate: (Attempt) -> Bool) -> Bool {
    attempts[head...].contains { $0.isOpen && predicate($0) }
  }

  mutating func remove(_ sequence: UInt64) {
    guard let index = index(of: sequence) else { return }
    close(at: index)
    compact()
  }

  /// Removes and returns tracked attempts, oldest first, until `isDecided` returns false.
  mutating func removeTracked(while isDecided: (Attempt) -> Bool) -> [Attempt] {
    var removed: [Attempt] = []
    while trackedHead < attempts.count, isDecided(attempts[trackedHead]) {
      if attempts[trackedHead].isOpen, attempts[trackedHead].isTracked {
        removed.append(attempts[trackedHead])
        close(at: trackedHead)
      }
      trackedHead += 1
    }
    compact()
    return removed
  }

  mutating func removeAll(where predicate: (Attempt) -> Bool) -> [Attempt] {
    var removed: [Attempt] = []
    for index in head..<attempts.count {
      guard attempts[index].isOpen, predicate(attempts[index]) else { continue }
      removed.append(attempts[index])
      close(at: index)
    }
    compact()
    return removed
  }

  /// Marks the writes that a snapshot at `position` may include.
  mutating func interrupt(by position: LogPosition) {
    for index in head..<attempts.count where attempts[index].isTracked {
      if attempts[index].term <= position.term, attempts[index].committed < position.index {
        attempts[index].tracking = .interrupted
      }
    }
  }

  private func index(of sequence: UInt64) -> Int? {
    // Responses usually arrive in order.
    if oldest?.sequence == sequence { return head }
    var (low, high) = (head, attempts.count)
    while low < high {
      let middle = (low + high) / 2
      if attempts[middle].sequence < sequence { low = middle + 1 } else { high = middle }
    }
    guard low < attempts.count, attempts[low].sequence == sequence else { return nil }
    return attempts[low].isOpen ? low : nil
  }

  private mutating func close(at index: Int) {
    attempts[index].isOpen = false
    openCount -= 1
    if attempts[index].isTracked { trackedCount -= 1 }
  }

  private mutating func compact() {
    if attempts.count > 2 * openCount + Limits.maxRetainedEndedAttempts {
      attempts.removeAll { !$0.isOpen }
      (head, trackedHead) = (0, 0)
    }
    while head < attempts.count, !attempts[head].isOpen { head += 1 }
  }
}
