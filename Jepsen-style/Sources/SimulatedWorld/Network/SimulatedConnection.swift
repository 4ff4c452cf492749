internal import Determinism
internal import PeerProtocol

/// The state of a one-way connection between two nodes.
struct SimulatedConnection {
  /// Incremented when the connection breaks, so that in-flight calls are dropped.
  var generation: UInt64 = 0
  var isUp = true
  var isPartitioned = false
  /// Lasting faults of the path. TCP hides its loss, at the cost of a delay.
  var addedDelay = TimeSpan.zero
  var lossPercent: UInt64 = 0
  var dropsProbes = false
  var segments = SegmentCounts()
  /// The time until which outgoing traffic is held.
  var stalledUntil: Instant?
  /// Forwarded client requests that are queued while the connection is stalled. If the connection
  /// breaks, they are reported as unsent.
  var waiting: [PeerFrame] = []
  /// The arrival time of the last in-order frame.
  var lastArrival = Instant(nanoseconds: 0)
  /// Whether a disconnect is already scheduled. The simulator breaks a connection when it loses a
  /// forwarded client request.
  var isBreaking = false
}

/// A frame in flight.
struct Packet {
  let from: Int
  let to: Int
  let generation: UInt64
  let frame: PeerFrame
}
