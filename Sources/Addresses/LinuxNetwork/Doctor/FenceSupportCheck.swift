import Determinism
import NetworkTypes
internal import ProcessSupport

/// Tests whether the kernel supports the fence, by installing one for an unused address.
enum FenceSupportCheck {
  /// A documentation address (RFC 5737), which no host uses.
  private static let testAddress = IPAddress(bytes: [192, 0, 2, 1] as [UInt8])

  static func run() -> (
    tier: HostVIPDiagnostics.FencingSupport, finding: HostVIPDiagnostics.CheckResult
  ) {
    do throws(NetworkError) {
      let cost = "blocks the VIP \(try measureMargin().milliseconds) ms before its lease expires"
      return (
        .fenceAndLifetime,
        .init(subject: "gate", severity: .good, message: "nf_tables, both directions; \(cost)")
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
              + "nf_tables with the inet and arp families, and nft_ct"
          )
        )
      }
    }
  }

  private static func measureMargin() throws(NetworkError) -> TimeSpan {
    guard let testAddress else { throw .unsupported("use the test address 192.0.2.1") }
    let ruleset = try GuardRuleset(NFTablesSocket())
    defer { try? ruleset.install([], replacing: true) }
    try ruleset.install([.init(testAddress, isFullFence: false)], replacing: true)
    guard try ruleset.open([(testAddress, BootClock.now() + .seconds(1))]).isEmpty else {
      throw .unsupported("update the fence within 1 s; retry when the host is less busy")
    }
    return ruleset.margin
  }
}
