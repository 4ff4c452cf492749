package import Determinism

/// Brings this host in line with what the cluster has assigned to it, without doing I/O.
///
/// After any call, the owner performs `takeActions()` in order and calls `tick` by `nextDeadline`.
package protocol HostReconciler {
  var nextDeadline: Instant { get }
  mutating func handle(_ event: HostingEvent, at now: Instant)
  mutating func tick(at now: Instant)
  mutating func takeActions() -> [HostingAction]
}
