internal import NIOCore

/// Measures how long a drain has waited for clients, excluding stalls of the event loop.
struct DrainClock: Sendable {
  private let deadline: NIODeadline
  private let midpoint: NIODeadline
  let clientTimeout: TimeAmount
  private(set) var elapsed = TimeAmount.zero
  private var lastStep: NIODeadline

  init(
    _ phase: Listener.Phase, _ scope: DrainScope, within timeout: TimeAmount, _ limits: Limits,
    at now: NIODeadline
  ) {
    (lastStep, deadline) = (now, now + timeout)
    midpoint = now + .nanoseconds(timeout.nanoseconds / 2)
    // Only at the virtual IP does waiting for one client pause the others.
    let pausesClients = phase == .draining && scope == .virtualAddress
    clientTimeout = pausesClients ? limits.drainClientTimeout : timeout
  }

  mutating func advance(to now: NIODeadline) {
    elapsed += min(now - lastStep, Limits.drainStallThreshold)
    lastStep = now
  }

  var isPastMidpoint: Bool { lastStep >= midpoint }
  var isExpired: Bool { lastStep >= deadline }
  var isOverdue: Bool { isExpired || elapsed >= clientTimeout }
}
