import ClientProtocol
import Determinism
import GuardProtocol
import NIOCore
import NetworkTypes
import NodeRuntime

/// Keeps this node from acquiring an IP address that another host may be using (RFC 5227).
///
/// If the address is new or has had a conflict, it can be acquired only after probes go unanswered
/// for several seconds. An address that a cluster member already holds skips this wait, so that
/// failover is not delayed.
final class AddressConflictDetector {
  enum State: Equatable {
    case clear
    /// The initial conflict probes are in progress, and no cluster member is known to have held the
    /// address.
    case probing
    case conflict(HardwareAddress)
  }

  private(set) var state: State
  var changed: () -> Void = {}
  private let host: VIPGuardClient
  private let loop: any EventLoop
  private var isHeldElsewhere = false
  private var conflicts: UInt64 = 0
  private var next: Scheduled<Void>?

  init(isNew: Bool, _ host: VIPGuardClient, on loop: any EventLoop) {
    (state, self.host, self.loop) = (isNew ? .probing : .clear, host, loop)
  }

  /// Starts probing for a conflict, unless the address is already known to be conflict-free or is
  /// assigned to another member.
  func start() { if state != .clear, !isHeldElsewhere { host.send(.detect) } }

  func stop() { next?.cancel() }

  /// Handles a change in the address's assignment.
  /// - Parameters:
  ///   - isHeld: Whether the address is assigned to any member.
  ///   - elsewhere: Whether it is assigned to a member other than this node.
  func update(isHeld: Bool, elsewhere: Bool) {
    defer { isHeldElsewhere = elsewhere }
    if isHeld, state == .probing { return clear() }
    guard elsewhere != isHeldElsewhere, state != .clear else { return }
    // If another member keeps the address for 2 s, consider the conflict resolved: that member
    // would have given up the address sooner if it had seen the conflict too. If no other member
    // has the address any more, probe again after the same delay.
    after(.seconds(2)) { elsewhere ? $0.clear() : $0.start() }
  }

  /// Handles the result of the conflict probes. `otherHost` is the MAC address of a host that is
  /// using the address, or nil if none responded.
  func detected(_ otherHost: HardwareAddress?) {
    guard state != .clear, !isHeldElsewhere else { return }
    if let otherHost { recordConflict(otherHost) } else { clear() }
  }

  /// Records that another host is using the address, and schedules another probe.
  func recordConflict(_ otherHost: HardwareAddress) {
    // Back off exponentially from 5 s to 60 s, which is RATE_LIMIT_INTERVAL in RFC 5227.
    after(min(.seconds(5 << min(conflicts, 4)), .seconds(60))) { $0.start() }
    conflicts += 1
    state = .conflict(otherHost)
    changed()
  }

  private func clear() {
    next?.cancel()
    (state, conflicts) = (.clear, 0)
    changed()
  }

  private func after(_ delay: TimeSpan, _ body: @escaping (AddressConflictDetector) -> Void) {
    next?.cancel()
    next = loop.schedule(after: delay) { [weak self] in self.map(body) }
  }
}
