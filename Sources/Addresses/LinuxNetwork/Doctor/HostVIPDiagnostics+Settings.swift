import Glibc
import NetworkTypes

extension HostVIPDiagnostics {
  /// Checks the kernel settings relevant to the address's family.
  static func settings(for address: IPAddress, on interface: String) -> [CheckResult] {
    switch address.family {
    case .v4: [otherInterfaces(than: interface)]
    case .v6: [otherInterfaces(than: interface), isEnabled(on: interface)]
    }
  }

  /// Checks that the nftables fence can cover the host's other interfaces. By default, Linux
  /// answers ARP for any local address on every interface (ip-sysctl, `arp_ignore`).
  private static func otherInterfaces(than interface: String) -> CheckResult {
    let subject = "other interfaces"
    let index = Int32(bitPattern: if_nametoindex(interface))
    guard let links = try? LinkState.all(by: NetlinkSocket(.route)) else {
      return .init(subject: subject, severity: .unknown, message: "could not be listed")
    }
    let others = links.filter { $0.canAnswerARP && $0.index != index }
    let names = others.compactMap { NetworkInterface.name(of: $0.index) }
    if names.isEmpty {
      return .init(
        subject: subject, severity: .good, message: "no other interface can answer ARP for the VIP")
    }
    guard others.count < Limits.maxInterfaces else {
      return .init(
        subject: subject, severity: .warning,
        message:
          "\(others.count) other interfaces can answer ARP for the VIP, too many for the "
          + "nftables fence: set net.ipv4.conf.all.arp_ignore=1"
      )
    }
    return .init(
      subject: subject, severity: .good,
      message:
        "the nftables fence also covers \(names.joined(separator: ", ")); restart vipguard after "
        + "adding an interface")
  }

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
