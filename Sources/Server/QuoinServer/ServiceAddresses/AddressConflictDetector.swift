import ClientProtocol
import Determinism
import GuardProtocol
import NIOCore
import NetworkTypes
import NodeRuntime

/// Keeps this node from claiming an address that another host may be using (RFC 5227).
///
/// A new address, and one whose claim met a conflict, needs seconds of silence. One that a member
/// holds needs none, so that failover is not delayed.
final class AddressConflictDetector {
  enum State: Equatable {
    case clear
    /// Nobody is known to have held the address, and its first probes are in progress.
    case probing
    case conflict(HardwareAddress)
  }

  private(set) var state: State
  var changed: () -> Void = {}
  private let host: GuardClient
  private let loop: any EventLoop
  private var isHeldElsewhere = false
  private var conflicts: UInt64 = 0
  private var next: Scheduled<Void>?

  init(isNew: Bool, _ host: GuardClient, on loop: any EventLoop) {
    (state, self.host, self.loop) = (isNew ? .probing : .clear, host, loop)
  }

  /// Probes, if anything is in doubt.
  func start() { if state != .clear, !isHeldElsewhere { host.send(.detect) } }

  func stop() { next?.cancel() }

  /// The log has assigned the address, or freed it.
  func update(isHeld: Bool, elsewhere: Bool) {
    defer { isHeldElsewhere = elsewhere }
    if isHeld, state == .probing { return clear() }
    guard elsewhere != isHeldElsewhere, state != .clear else { return }
    // A member that hits the same conflict gives up its assignment well within this time.
    after(.seconds(2)) { elsewhere ? $0.clear() : $0.start() }
  }

  /// The result of the probes.
  func detected(_ otherHost: HardwareAddress?) {
    guard state != .clear, !isHeldElsewhere else { return }
    if let otherHost { recordConflict(otherHost) } else { clear() }
  }

  /// Another host has answered for the address.
  func recordConflict(_ otherHost: HardwareAddress) {
    // Up to RATE_LIMIT_INTERVAL.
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
