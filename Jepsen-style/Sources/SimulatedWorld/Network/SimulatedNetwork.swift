internal import Determinism
internal import Faults
internal import PeerProtocol

/// Models all peer connections. It decides whether and when a frame arrives, and the caller
/// schedules the delivery.
struct SimulatedNetwork {
  enum SendOutcome {
    /// The frame arrives at this time, possibly with a duplicate.
    case arrives(Instant, duplicateAt: Instant?)
    case lost
    /// The frame is queued at the sender until the stall ends.
    case queued
    /// There is no connection, so the send fails immediately.
    case notConnected
    /// The frame is lost. It required reliable delivery, so the connection breaks at the given
    /// time.
    case breaks(Instant)
  }

  private let count: Int
  private var parameters: SwarmConfiguration
  private var connections: [SimulatedConnection]
  var random: SeededRandom
  private(set) var counts = FaultCounts()

  init(_ parameters: SwarmConfiguration, _ random: SeededRandom) {
    self.parameters = parameters
    self.random = random
    count = parameters.nodes + parameters.spares
    connections = Array(repeating: SimulatedConnection(), count: count * count)
  }

  subscript(from: Int, to: Int) -> SimulatedConnection {
    get { connections[from * count + to] }
    _modify { yield &connections[from * count + to] }
  }

  /// A random one-way delay: the minimum plus jitter, with occasional large outliers.
  mutating func delay() -> TimeSpan {
    let spread = parameters.delayMean.nanoseconds
    var extra = random.below(spread + 1) + random.below(spread + 1)
    if random.chance(1, in: 100) { extra *= 10 }
    return parameters.minDelay + .nanoseconds(extra)
  }

  mutating func send(_ frame: PeerFrame, from: Int, to: Int, at now: Instant) -> SendOutcome {
    let index = from * count + to
    guard connections[index].isUp else { return .notConnected }
    if let until = connections[index].stalledUntil, until > now {
      if frame.frameClass == .call { return .queued }
      // As with a full socket buffer, the message is delayed or dropped.
      return random.chance(1, in: 2) ? .lost : .arrives(until + delay(), duplicateAt: nil)
    }
    if frame.frameClass == .call { return sendCall(index, now) }
    if connections[index].isPartitioned { return .lost }
    if connections[index].dropsProbes, case .probe(.request) = frame { return .lost }
    if random.chance(parameters.lossPerMille, in: 1000) {
      counts.add(.loss)
      return .lost
    }
    var arrival = now + transmit(index)
    if arrival < connections[index].lastArrival {
      if parameters.reorders {
        counts.add(.reordering)
      } else {
        arrival = connections[index].lastArrival
      }
    } else {
      connections[index].lastArrival = arrival
    }
    guard random.chance(parameters.copyPerMille, in: 1000) else {
      return .arrives(arrival, duplicateAt: nil)
    }
    counts.add(.copy)
    return .arrives(arrival, duplicateAt: now + delay() + delay())
  }

  /// The delay of one frame. A lost segment is repaired when the next one reveals the gap.
  private mutating func transmit(_ index: Int) -> TimeSpan {
    var span = delay() + connections[index].addedDelay
    connections[index].segments.sent += 1
    while connections[index].lossPercent > 0, random.chance(connections[index].lossPercent, in: 100)
    {
      connections[index].segments.sent += 1
      connections[index].segments.lost += 1
      span = span + parameters.heartbeat
    }
    return span
  }

  // Sends a forwarded client call with TCP semantics: it arrives once and in order, or the
  // connection breaks. To model retransmission, calls are lost 100 times less often than Raft
  // messages.
  private mutating func sendCall(_ index: Int, _ now: Instant) -> SendOutcome {
    if connections[index].isPartitioned || random.chance(parameters.lossPerMille, in: 100_000) {
      guard !connections[index].isBreaking else { return .lost }
      connections[index].isBreaking = true
      return .breaks(now + random.span(from: .milliseconds(100), to: .milliseconds(2000)))
    }
    guard !connections[index].isBreaking else { return .lost }
    let arrival = max(now + transmit(index), connections[index].lastArrival)
    connections[index].lastArrival = arrival
    return .arrives(arrival, duplicateAt: nil)
  }

  /// Closes the connection and returns its unsent frames.
  mutating func disconnect(from: Int, to: Int) -> [PeerFrame] {
    let index = from * count + to
    connections[index].generation += 1
    connections[index].isUp = false
    connections[index].isBreaking = false
    defer { connections[index].waiting = [] }
    return connections[index].waiting
  }

  var maxRedialDelay: TimeSpan { parameters.maxRedialDelay }

  /// The generation of the current or most recent connection on this path.
  func generation(_ from: Int, _ to: Int) -> UInt64 { connections[from * count + to].generation }

  /// Whether a handshake is possible, which needs both directions.
  func canConnect(_ from: Int, _ to: Int) -> Bool {
    !self[from, to].isPartitioned && !self[to, from].isPartitioned
  }

  /// Ends all network faults and switches to LAN latency for the rest of the run.
  mutating func healPermanently() {
    parameters.minDelay = .microseconds(100)
    parameters.delayMean = .milliseconds(1)
    parameters.lossPerMille = 0
    parameters.copyPerMille = 0
    parameters.maxRedialDelay = .milliseconds(100)
    healPartitions()
    for index in connections.indices { connections[index].stalledUntil = nil }
  }

  mutating func healPartitions() {
    for index in connections.indices { connections[index].isPartitioned = false }
  }
}
