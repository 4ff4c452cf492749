package import Determinism

/// A host's CLOCK_BOOTTIME, which drifts against simulation time.
package protocol HostClock {
  func local(_ now: Instant) -> Instant
  func simulationTime(_ instant: Instant) -> Instant
  /// The host's CLOCK_REALTIME.
  func wallMicroseconds(_ now: Instant) -> UInt64
}
