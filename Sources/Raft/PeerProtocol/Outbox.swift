/// A bounded queue of outgoing frames for one connection.
///
/// Priority frames are sent first, so that entries cannot starve heartbeats. Bulk frames and calls
/// share a second FIFO queue. On overflow:
/// - Priority: the oldest is dropped, because newer heartbeats, votes and replies supersede it.
/// - Bulk: the newest is dropped, because entries are useless without their predecessors. Raft
///   resends from the gap.
/// - Calls: the newest is rejected and the caller is informed. An accepted call is never dropped.
///
/// Raft frames may be reordered, which the algorithm tolerates.
package struct Outbox: Sendable {
  /// Counts of sent, dropped and rejected frames.
  package struct FrameCounters: Hashable, Sendable {
    /// The number of frames dequeued for sending.
    package var sent = 0
    /// Priority frames displaced by newer ones.
    package var droppedPriority = 0
    /// Bulk frames dropped because the outbox was full.
    package var droppedBulk = 0
    /// The number of request and reply frames rejected because the outbox was full.
    package var rejectedCalls = 0
  }

  package private(set) var counters = FrameCounters()
  private var priority = FrameQueue()
  private var normal = FrameQueue()
  private var bulkBytes = 0
  private var callBytes = 0
  private var callCount = 0

  package init() {}

  package var isEmpty: Bool { priority.isEmpty && normal.isEmpty }
  package var count: Int { priority.count + normal.count }
  /// The estimated size in bytes of the queued bulk and call frames. At most `Limits.bulkBytes` +
  /// `Limits.replyBytes`.
  package var queuedDataBytes: Int { bulkBytes + callBytes }

  /// Enqueues `frame`.
  /// - Returns: False if the frame was dropped or rejected. A rejected request never reaches the
  ///   peer, so it is known to have had no effect.
  package mutating func offer(_ frame: PeerFrame) -> Bool {
    let size = frame.estimatedSize
    switch frame.frameClass {
    case .priority:
      if priority.count == Limits.priorityFrames {
        _ = priority.popFirst()
        counters.droppedPriority += 1
      }
      priority.append(FrameQueue.QueuedFrame(frame: frame, size: size))
      return true
    case .bulk:
      guard bulkBytes + size <= Limits.bulkBytes else {
        counters.droppedBulk += 1
        return false
      }
      bulkBytes += size
    case .call:
      let byteLimit = if case .forwardReply = frame { Limits.replyBytes } else { Limits.callBytes }
      guard size <= Limits.callBytes, callBytes + size <= byteLimit, callCount < Limits.callFrames
      else {
        counters.rejectedCalls += 1
        return false
      }
      callBytes += size
      callCount += 1
    }
    normal.append(FrameQueue.QueuedFrame(frame: frame, size: size))
    return true
  }

  /// Dequeues the next frame to send.
  package mutating func next() -> PeerFrame? {
    guard let item = priority.popFirst() ?? popNormal() else { return nil }
    counters.sent += 1
    return item.frame
  }

  /// Empties the outbox after the connection has closed.
  /// - Returns: The unsent request and reply frames, in order. They never reached the peer, so they
  ///   had no effect there.
  package mutating func drain() -> [PeerFrame] {
    var calls: [PeerFrame] = []
    while let item = popNormal() {
      if item.frame.frameClass == .call { calls.append(item.frame) }
    }
    priority = FrameQueue()
    return calls
  }

  private mutating func popNormal() -> FrameQueue.QueuedFrame? {
    guard let item = normal.popFirst() else { return nil }
    switch item.frame.frameClass {
    case .priority: preconditionFailure("Outbox: a prompt frame among the heavy ones")
    case .bulk: bulkBytes -= item.size
    case .call:
      callBytes -= item.size
      callCount -= 1
    }
    return item
  }
}
