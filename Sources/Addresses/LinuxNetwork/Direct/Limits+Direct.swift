import Determinism

extension Limits {
  enum Direct {
    /// Flows that one load balancer remembers. The kernel lists a set in quadratic time.
    static let flows = 65_536
    /// How long an idle flow is remembered. The first is IPVS's default, the second conntrack's.
    static let tcpTimeout = TimeSpan.seconds(900)
    static let udpTimeout = TimeSpan.seconds(30)
    /// How long a TCP flow is remembered after its first packet, and after its FIN. It outlasts
    /// three retransmissions of a SYN.
    static let transientTimeout = TimeSpan.seconds(10)
    /// How long after its last packet a closing connection counts. A half-closed one may be in use.
    static let closingFlowCountedDuration = TimeSpan.seconds(1)
    /// The most removed backends that keep their connections: enough to replace all at once.
    static let removedBackends = 65
    /// Scans that must find no flow to a removed backend before it is forgotten. One can miss some.
    static let emptyScans = 3
    /// ICMP errors per second and load balancer. Each is copied to all backends.
    static let packetTooBigErrorsPerSecond: UInt64 = 200
    /// Single flows looked up per step of a scan, which then takes about a millisecond.
    static let lookupsPerStep = 128
    /// The time between attempts to resolve any backend. Each sends up to three frames.
    static let resolutionInterval = TimeSpan.seconds(1)
    /// How long an unresolved backend is remembered after the last query about it.
    static let unresolvedLifetime = TimeSpan.seconds(10)
  }
}
