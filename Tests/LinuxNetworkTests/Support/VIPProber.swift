import Determinism
import LinuxNetwork
import NetworkTypes
import ProcessSupport

/// A neighbor that sends ARP or NDP probes for the VIP.
struct VIPProber {
  private let segment: NeighborDiscoverySocket

  init(of address: IPAddress, on host: LabHost) throws {
    segment = try host.withNamespace {
      try NeighborDiscoverySocket(for: address, on: .named("eth0"))
    }
  }

  /// Probes every 2 ms until `end`. Returns the send time of the last answered probe.
  func lastAnsweredProbeTime(until end: Instant) throws -> Instant {
    var last = Instant(nanoseconds: 0)
    while BootClock.now() < end {
      let sentAt = BootClock.now()
      try segment.probe()
      if try receivesClaim(within: 2) { last = sentAt }
    }
    return last
  }

  /// Sends one probe and returns whether any host responds.
  func isAnswered(within milliseconds: UInt64) throws -> Bool {
    try segment.probe()
    return try receivesClaim(within: milliseconds)
  }

  /// Whether a frame that claims the address arrives before the timeout.
  func receivesClaim(within milliseconds: UInt64) throws -> Bool {
    try NamespaceLab.wait(upTo: milliseconds) {
      try segment.receive().contains {
        if case .claimed = $0 { true } else { false }
      }
    } != nil
  }
}
