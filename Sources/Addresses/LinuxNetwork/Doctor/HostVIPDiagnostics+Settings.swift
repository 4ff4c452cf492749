import Glibc
import NetworkTypes

extension HostVIPDiagnostics {
  /// Checks the kernel settings relevant to the address's family.
  static func settings(for address: IPAddress, on interface: String) -> [CheckResult] {
    switch address.family {
    case .v4: [otherInterfaces]
    case .v6: [otherInterfaces, isEnabled(on: interface)]
    }
  }

  /// By default, Linux answers ARP for any local address on every interface (`arp_ignore`).
  private static let otherInterfaces = CheckResult(
    subject: "other interfaces", severity: .good,
    message: "the nftables fence applies to all interfaces, including those added later")

  private static func isEnabled(on interface: String) -> CheckResult {
    let subject = "disable_ipv6"
    let path = "/proc/sys/net/ipv6/conf/\(interface)/disable_ipv6"
    return SystemFileReader.number(path) == 0
      ? .init(subject: subject, severity: .good, message: "IPv6 is enabled on \(interface)")
      : .init(
        subject: subject, severity: .fatal,
        message: "IPv6 is disabled on \(interface): set net.ipv6.conf.\(interface).disable_ipv6=0")
  }

  /// Checks for a network manager that might remove the VIP.
  static func manager(of interface: String) -> CheckResult {
    let subject = "interface manager"
    let index = if_nametoindex(interface)
    let state = SystemFileReader.read("/run/systemd/netif/links/\(index)") ?? ""
    if state.contains("ADMIN_STATE=configured") {
      return .init(
        subject: subject, severity: .warning,
        message:
          "systemd-networkd manages \(interface) and drops unmanaged addresses when it "
          + "restarts: set KeepConfiguration=static in its .network file; the leader restores "
          + "a removed VIP"
      )
    }
    if access("/run/NetworkManager/devices/\(index)", F_OK) == 0,
      (SystemFileReader.read("/run/NetworkManager/devices/\(index)") ?? "").contains("managed=true")
    {
      return .init(
        subject: subject, severity: .warning,
        message:
          "NetworkManager manages \(interface) and may drop unmanaged addresses; the leader "
          + "restores a removed VIP"
      )
    }
    return .init(
      subject: subject, severity: .good,
      message: "no network manager that removes addresses was found"
    )
  }
}
