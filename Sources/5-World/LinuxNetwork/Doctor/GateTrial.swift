import Determinism
import NetworkTypes

/// Whether the kernel can build the gate: by building one where it guards nothing.
enum GateTrial {
  /// RFC 5737: an address of documentation, which nobody has.
  private static let nobody = IPAddress(bytes: [192, 0, 2, 1] as [UInt8])

  static func run() -> (tier: HostReport.Tier, finding: HostReport.Finding) {
    do throws(NetworkFault) {
      let (guardsEgress, slop) = try build()
      let cost = "closes \(slop.milliseconds) ms before the end of a lease"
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
              "nf_tables, ingress only (egress needs Linux 5.16): what this host sends from the "
              + "address is not blocked; \(cost)")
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
              "this kernel cannot install the nftables fence (\(error)), so failover waits whole "
              + "seconds for the address to expire; enable nf_tables with its netdev family")
        )
      }
    }
  }

  private static func build() throws(NetworkFault) -> (guardsEgress: Bool, slop: TimeSpan) {
    guard let nobody else { throw .unsupported("address of documentation") }
    let gate = try Gate(for: nobody, on: .loopback(), clocks: GateOpening.Reading.now)
    defer { try? gate.uninstall() }
    try gate.install()
    guard try gate.open(until: BootClock.now() + .seconds(1)) else {
      throw .unsupported("open the gate for a second: this host is too slow")
    }
    return (gate.guardsEgress, gate.slop)
  }
}
