import Determinism
import NetworkTypes

/// Reads each sysctl and route once per observation, however many addresses depend on it.
final class HostQueries {
  typealias Link = HostObservation.Link

  /// A sysctl. All but `looseTracking` exist for each interface and for `all`.
  enum Setting: Comparable {
    case forwardingV4, forwardingV6, arpIgnore, arpFilter, reversePathFilter, disableIPv6, acceptRA
    case looseTracking

    func key(on link: Link?) -> String {
      let scope = link?.name ?? "all"
      return switch self {
      case .forwardingV4: "net/ipv4/conf/\(scope)/forwarding"
      case .forwardingV6: "net/ipv6/conf/\(scope)/forwarding"
      case .arpIgnore: "net/ipv4/conf/\(scope)/arp_ignore"
      case .arpFilter: "net/ipv4/conf/\(scope)/arp_filter"
      case .reversePathFilter: "net/ipv4/conf/\(scope)/rp_filter"
      case .disableIPv6: "net/ipv6/conf/\(scope)/disable_ipv6"
      case .looseTracking: "net/netfilter/nf_conntrack_tcp_loose"
      case .acceptRA: "net/ipv6/conf/\(scope)/accept_ra"
      }
    }
  }

  private enum CacheKey: Comparable {
    case setting(Setting, link: Int32)
    case subnet(IPAddress, length: Int)
  }

  private let kernel: any HostNetwork
  private var settings = SortedMap<CacheKey, Int?>()
  private var routes = SortedMap<IPAddress, Int32?>()
  private var subnetRoutes = SortedMap<CacheKey, [Int32?]>()

  init(_ kernel: any HostNetwork) { self.kernel = kernel }

  func invalidate() { (settings, routes, subnetRoutes) = (SortedMap(), SortedMap(), SortedMap()) }

  /// - Parameter link: nil for `all`.
  func value(of setting: Setting, on link: Link?) throws(HostNetworkError) -> Int? {
    let key = CacheKey.setting(setting, link: link?.index ?? -1)
    if let known = settings[key] { return known }
    let value = try kernel.sysctl(setting.key(on: link))
    settings[key] = .some(value)
    return value
  }

  /// The greater of the interface's value and that of `all`, which is what ARP uses.
  func effectiveValue(of setting: Setting, on link: Link) throws(HostNetworkError) -> Int {
    max(try value(of: setting, on: nil) ?? 0, try value(of: setting, on: link) ?? 0)
  }

  func isIPv6Enabled(on link: Link) throws(HostNetworkError) -> Bool {
    if let value = try value(of: .disableIPv6, on: link) { return value == 0 }
    guard try value(of: .disableIPv6, on: nil) != nil else { return false }
    // The link may also have been renamed since it was observed.
    throw HostNetworkError("\(link.name) has no IPv6 settings; check that its MTU is at least 1280")
  }

  func route(to address: IPAddress) throws(HostNetworkError) -> Int32? {
    if let known = routes[address] { return known }
    let link = try kernel.route(to: address)
    routes[address] = .some(link)
    return link
  }

  /// The routes to a few other hosts in the subnet. Empty if it has no room for another host.
  func routes(to subnet: IPNetwork, from host: HostSnapshot) throws(HostNetworkError) -> [Int32?] {
    let key = CacheKey.subnet(subnet.address, length: subnet.length)
    if let known = subnetRoutes[key] { return known }
    let links = try host.neighbors(in: subnet).map(route)
    subnetRoutes[key] = links
    return links
  }
}
