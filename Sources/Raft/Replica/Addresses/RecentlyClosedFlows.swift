internal import Determinism
internal import NetworkTypes
internal import PeerProtocol

/// The connections that this node closed around its loss of the virtual IP. The fence may have
/// dropped their resets, so their clients need a tickle ACK if the address returns.
///
/// The host can report the closes before the loss, so a holder always keeps the latest ones. A
/// needless tickle ACK is harmless.
struct RecentlyClosedFlows: Sendable {
  private var older: [Flow] = []
  private var newer: [Flow] = []
  private var nextRotation = Instant(nanoseconds: 0)

  /// Keeps `flows` for at least `retention`, and forgets nothing while the address is not held.
  mutating func record(_ flows: [Flow], isHeld: Bool, retention: TimeSpan, at now: Instant) {
    if isHeld, now >= nextRotation {
      (older, newer, nextRotation) = (newer, [], now + retention)
    }
    newer += flows.prefix(PeerProtocol.Limits.maxTrackedFlows - newer.count)
  }

  mutating func take() -> [Flow] {
    defer { self = RecentlyClosedFlows() }
    return newer + older
  }
}
