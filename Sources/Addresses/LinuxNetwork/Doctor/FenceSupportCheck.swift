import Determinism
import NetworkTypes

/// Tests whether the kernel supports the nftables rules of `AddressFence`, by installing them for
/// an unused address on the loopback interface.
enum FenceSupportCheck {
  /// A documentation address (RFC 5737), which no host uses.
  private static let testAddress = IPAddress(bytes: [192, 0, 2, 1] as [UInt8])

  static func run() -> (
    tier: HostVIPDiagnostics.FencingSupport, finding: HostVIPDiagnostics.CheckResult
  ) {
    do throws(NetworkError) {
      let (guardsEgress, margin) = try build()
      let cost = "blocks the VIP \(margin.milliseconds) ms before its lease expires"
      return guardsEgress
        ? (
          .fenceAndLifetime,
          .init(subject: "gate", severity: .good, message: "nf_tables, both directions; \(cost)")
        )
        : (
          .ingressFenceAndLifetime,
          .init(
            subject: "gate", severity: .warning,
            message:
              "nf_tables, ingress only (egress needs Linux 5.16): outgoing traffic from the "
              + "VIP is not blocked; \(cost)"
          )
        )
    } catch {
      switch error {
      case .notPermitted:
        return (
          .unknown,
          .init(subject: "gate", severity: .unknown, message: "not tested: run as root")
        )
      case _:
        return (
          .lifetimeOnly,
          .init(
            subject: "gate", severity: .warning,
            message:
              "the nftables fence test failed (\(error)); without the fence, failover waits "
              + "several seconds for the VIP's address lifetime to expire. The fence requires "
              + "nf_tables with the netdev family"
          )
        )
      }
    }
  }

  private static func build() throws(NetworkError) -> (guardsEgress: Bool, margin: TimeSpan) {
    guard let testAddress else { throw .unsupported("use the test address 192.0.2.1") }
    let fence = try AddressFence(
      for: testAddress, on: .loopback(), clocks: FenceDeadlines.ClockReading.now)
    defer { try? fence.uninstall() }
    try fence.install()
    guard try fence.open(until: BootClock.now() + .seconds(1)) else {
      throw .unsupported("update the fence within 1 s; retry when the host is less busy")
    }
    return (fence.guardsEgress, fence.margin)
  }
}
