import Determinism
import NetworkTypes

/// Restores the sysctls that load balancers need, for the IP versions in `--forwarding`.
struct ForwardingSysctls {
  private typealias Setting = HostQueries.Setting

  private let kernel: any HostNetwork
  private let families: [IPAddress.Family]
  private let log: GuardLogger
  private var budget = Limits.sysctlRepairs

  init(_ kernel: any HostNetwork, families: [IPAddress.Family], log: GuardLogger) {
    (self.kernel, self.families, self.log) = (kernel, families, log)
  }

  mutating func repairHostWide(links: [HostObservation.Link]) {
    guard !families.isEmpty else { return }
    let ipv6 = "net/ipv6/conf/all/forwarding"
    let keys =
      families.map { $0 == .v4 ? "net/ipv4/ip_forward" : ipv6 }
      + ["net/netfilter/nf_conntrack_tcp_be_liberal"]
    // A forwarding sysctl that cannot be read is reported by `TrafficCheck`.
    let disabled = keys.filter { (try? kernel.sysctl($0)) == 0 }
    guard !disabled.isEmpty, budget.spend(at: kernel.now()) else { return }
    for key in disabled {
      log.attempt { () throws(HostNetworkError) in
        if key == ipv6 { try keepRouterAdvertisements(on: links) }
        try enable(key)
      }
    }
  }

  /// Enables IPv4 forwarding on one interface, and returns whether it did.
  mutating func repair(_ link: HostObservation.Link) -> Bool {
    guard families.contains(.v4), budget.spend(at: kernel.now()) else { return false }
    return log.attempt { () throws(HostNetworkError) in
      try enable(Setting.forwardingV4.key(on: link))
    }
  }

  private func enable(_ key: String) throws(HostNetworkError) {
    try kernel.setSysctl(key, to: 1)
    log.writeOnce("set the sysctl \(key) back to 1 for load balancing (--forwarding)")
  }

  /// Enabling forwarding deletes the advertised default routes of every interface whose `accept_ra`
  /// is not 2. An interface that already forwards ignores advertisements, and is left that way.
  private func keepRouterAdvertisements(on links: [HostObservation.Link]) throws(HostNetworkError) {
    for link in links where try kernel.sysctl(Setting.acceptRA.key(on: link)) == 1 {
      guard try kernel.sysctl(Setting.forwardingV6.key(on: link)) != 1 else { continue }
      try kernel.setSysctl(Setting.acceptRA.key(on: link), to: 2)
    }
  }
}
