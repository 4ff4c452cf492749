import Determinism
import NetworkTypes

/// Whether the kernel can build the gate: by building one where it guards nothing.
enum GateTrial {
  /// RFC 5737: an address of documentation, which nobody has.
  private static let nobody = IPAddress(bytes: [192, 0, 2, 1] as [UInt8])

  static func run() -> (tier: HostReport.Tier, finding: HostReport.Finding) {
    do throws(NetworkFault) {
      let (guardsEgress, slop) = try build()
      let cost = "blocks the VIP \(slop.milliseconds) ms before its lease expires"
      return guardsEgress
        ? (
          .gateAndLifetime,
          .init(subject: "gate", weight: .good, remark: "nf_tables, both directions; \(cost)")
        )
        : (
          .ingressGateAndLifetime,
          .init(
            subject: "gate", weight: .caution,
            remark:
              "nf_tables, ingress only (egress needs Linux 5.16): outgoing traffic from the "
              + "VIP is not blocked; \(cost)"
          )
        )
    } catch {
      switch error {
      case .notPermitted:
        return (
          .unknown,
          .init(subject: "gate", weight: .unknown, remark: "not tested: run as root")
        )
      case _:
        return (
          .lifetimeOnly,
          .init(
            subject: "gate", weight: .caution,
            remark:
              "the nftables fence test failed (\(error)); without the fence, failover waits "
              + "several seconds for the VIP's address lifetime to expire. The fence requires "
              + "nf_tables with the netdev family"
          )
        )
      }
    }
  }

  private static func build() throws(NetworkFault) -> (guardsEgress: Bool, slop: TimeSpan) {
    guard let nobody else { throw .unsupported("use the test address 192.0.2.1") }
    let gate = try Gate(for: nobody, on: .loopback(), clocks: GateOpening.Reading.now)
    defer { try? gate.uninstall() }
    try gate.install()
    guard try gate.open(until: BootClock.now() + .seconds(1)) else {
      throw .unsupported("update the fence within 1 s; retry when the host is less busy")
    }
    return (gate.guardsEgress, gate.slop)
  }
}
