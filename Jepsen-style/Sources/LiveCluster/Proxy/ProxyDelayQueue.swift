internal import Determinism

/// Buffers one direction of a proxied connection and applies impairments to it. It does no I/O and
/// reads no clock.
struct ProxyDelayQueue {
  /// The data and events that are due for delivery.
  struct DeliverableOutput: Equatable {
    var bytes: [UInt8] = []
    /// Whether the sender has closed the connection and all of its data has left the delay queue.
    var isEOF = false
    /// A frame was dropped permanently, so the connection must be reset on both sides.
    var resetsConnection = false
  }

  private enum StreamEvent {
    case bytes([UInt8])
    case end
    case lost
  }

  private struct DelayedStreamEvent {
    let release: UInt64
    let content: StreamEvent
  }

  private(set) var effects = LinkImpairmentCounters()
  private(set) var waitingBytes = 0
  private var splitter = FrameSplitter()
  /// The data waiting to be forwarded, sorted by due time, then by arrival.
  private var queue: [DelayedStreamEvent] = []
  private var lastRelease: UInt64 = 0
  /// Whether the times in `queue` were computed for a limited bandwidth.
  private var isThrottled = false
  private var random: SeededRandom
  /// Whether the connection uses TLS. The proxy then cannot see frame boundaries, so it treats each
  /// socket read as one frame.
  private let isEncrypted: Bool

  init(_ random: SeededRandom, isEncrypted: Bool = false) {
    (self.random, self.isEncrypted) = (random, isEncrypted)
  }

  /// Queues bytes that arrived at `now`.
  mutating func receive(
    _ bytes: some Collection<UInt8>, _ impairment: LinkImpairment, at now: UInt64
  ) {
    guard !bytes.isEmpty else { return }
    let chunks = isEncrypted ? [.init(bytes: Array(bytes), kind: nil)] : splitter.feed(bytes)
    for chunk in chunks { receive(chunk, impairment, at: now) }
  }

  /// Queues the end of the stream after the sender closed the connection.
  mutating func finish(at now: UInt64) {
    let rest = splitter.takePending()
    let release = max(now, queue.last?.release ?? 0)
    if !rest.isEmpty { enqueue(.bytes(rest), release) }
    enqueue(.end, release)
  }

  private mutating func receive(
    _ chunk: FrameSplitter.Chunk, _ impairment: LinkImpairment, at now: UInt64
  ) {
    if impairment.isCut { effects.cut += 1 }
    var release = now
    if impairment.delay + impairment.jitter > 0 {
      release += (impairment.delay + random.below(impairment.jitter + 1)) * 1_000_000
      effects.delayed += 1
    }
    if let rate = impairment.bytesPerSecond {
      let duration = UInt64(chunk.bytes.count) * 1_000_000_000 / max(rate, 1)
      release = max(release, lastRelease) + duration
      effects.throttled += 1
      isThrottled = true
    }
    let isRaft = chunk.kind == FrameSplitter.raftKind
    if random.chance(impairment.loss, in: 1000) {
      effects.lost += 1
      release += Limits.retransmission
      if random.chance(1, in: Limits.lossesPerReset) {
        enqueue(.lost, max(release, lastRelease))
        return
      }
    }
    if isRaft, random.chance(impairment.reordering, in: 1000) {
      effects.reordered += 1
      enqueue(.bytes(chunk.bytes), release + Limits.reorderDelay)
      return
    }
    // Preserve TCP ordering: a chunk is never forwarded before one that arrived earlier.
    lastRelease = max(release, lastRelease)
    enqueue(.bytes(chunk.bytes), lastRelease)
    if isRaft, random.chance(impairment.duplication, in: 1000) {
      effects.duplicated += 1
      enqueue(.bytes(chunk.bytes), lastRelease)
    }
  }

  private mutating func enqueue(_ content: StreamEvent, _ release: UInt64) {
    if case .bytes(let bytes) = content { waitingBytes += bytes.count }
    let index = queue.lastIndex { $0.release <= release }.map { $0 + 1 } ?? 0
    queue.insert(DelayedStreamEvent(release: release, content: content), at: index)
  }

  /// Returns when the next item is due to be forwarded, or nil if the queue is empty or the link is
  /// cut.
  func deadline(_ impairment: LinkImpairment) -> UInt64? {
    guard !impairment.isCut, let first = queue.first else { return nil }
    return isThrottled && impairment.bytesPerSecond == nil ? 0 : first.release
  }

  /// Removes and returns everything that is due at `now`.
  mutating func release(_ impairment: LinkImpairment, at now: UInt64) -> DeliverableOutput {
    var release = DeliverableOutput()
    guard !impairment.isCut else { return release }
    // Flush the backlog once the bandwidth limit is lifted. Draining it at the throttled rate would
    // block the link for many seconds after the fault.
    if isThrottled, impairment.bytesPerSecond == nil {
      queue = queue.map { DelayedStreamEvent(release: min($0.release, now), content: $0.content) }
      (lastRelease, isThrottled) = (min(lastRelease, now), false)
    }
    let due = queue.prefix { $0.release <= now }
    guard !due.isEmpty else { return release }
    queue.removeFirst(due.count)
    for item in due {
      switch item.content {
      case .bytes(let bytes):
        release.bytes += bytes
        waitingBytes -= bytes.count
      case .end: release.isEOF = true
      case .lost:
        release.resetsConnection = true
        return release
      }
    }
    return release
  }
}
