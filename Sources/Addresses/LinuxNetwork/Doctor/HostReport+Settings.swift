import Glibc
import NetworkTypes

extension HostReport {
  /// What bears on an address of this family.
  static func settings(for address: IPAddress, on interface: String) -> [Finding] {
    switch address.family {
    case .v4: [otherInterfaces(than: interface)]
    case .v6: [otherInterfaces(than: interface), isEnabled(on: interface)]
    }
  }

  /// Linux answers for any of its addresses on every interface (ip-sysctl, `arp_ignore`).
  private static func otherInterfaces(than interface: String) -> Finding {
    let subject = "other interfaces"
    let index = Int32(bitPattern: if_nametoindex(interface))
    guard let links = try? LinkState.all(by: NetlinkSocket(.route)) else {
      return .init(subject: subject, weight: .unknown, remark: "could not be listed")
    }
    let others = links.filter { $0.mayAnswer && $0.index != index }
    let names = others.compactMap { NetworkInterface.name(of: $0.index) }
    if names.isEmpty {
      return .init(
        subject: subject, weight: .good, remark: "no other interface can answer ARP for the VIP")
    }
    guard others.count < Limits.mostInterfaces else {
      return .init(
        subject: subject, weight: .caution,
        remark:
          "\(others.count) other interfaces can answer ARP for the VIP, too many for the "
          + "nftables fence: set net.ipv4.conf.all.arp_ignore=1"
      )
    }
    return .init(
      subject: subject, weight: .good,
      remark:
        "the nftables fence also covers \(names.joined(separator: ", ")); restart vipguard after "
        + "adding an interface")
  }

  private static func isEnabled(on interface: String) -> Finding {
    let subject = "disable_ipv6"
    let path = "/proc/sys/net/ipv6/conf/\(interface)/disable_ipv6"
    return HostFile.number(path) == 0
      ? .init(subject: subject, weight: .good, remark: "IPv6 is enabled on \(interface)")
      : .init(
        subject: subject, weight: .fatal,
        remark: "IPv6 is disabled on \(interface): set net.ipv6.conf.\(interface).disable_ipv6=0")
  }

  /// What else configures addresses here, and may take ours away.
  static func manager(of interface: String) -> Finding {
    let subject = "interface manager"
    let index = if_nametoindex(interface)
    let state = HostFile.read("/run/systemd/netif/links/\(index)") ?? ""
    if state.contains("ADMIN_STATE=configured") {
      return .init(
        subject: subject, weight: .caution,
        remark:
          "systemd-networkd manages \(interface) and drops unmanaged addresses when it "
          + "restarts: set KeepConfiguration=static in its .network file; the leader restores "
          + "a removed VIP"
      )
    }
    if access("/run/NetworkManager/devices/\(index)", F_OK) == 0,
      (HostFile.read("/run/NetworkManager/devices/\(index)") ?? "").contains("managed=true")
    {
      return .init(
        subject: subject, weight: .caution,
        remark:
          "NetworkManager manages \(interface) and may drop unmanaged addresses; the leader "
          + "restores a removed VIP"
      )
    }
    return .init(
      subject: subject, weight: .good, remark: "no network manager that removes addresses was found"
    )
  }
}
