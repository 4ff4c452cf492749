internal import Glibc
package import NetworkTypes

/// The interfaces of this host (getifaddrs(3)).
package enum HostInterface {
  /// The interface whose subnet contains the address, if any.
  package static func reaching(_ address: IPAddress) -> String? { subnet(of: address)?.interface }

  /// The local subnet that contains the address, and its interface.
  package static func subnet(of address: IPAddress) -> (interface: String, network: IPNetwork)? {
    var first: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&first) == 0 else { return nil }
    defer { freeifaddrs(first) }
    var next = first
    while let entry = next?.pointee {
      next = entry.ifa_next
      guard let own = entry.ifa_addr.flatMap(bytes).flatMap({ IPAddress(bytes: $0) }),
        let mask = entry.ifa_netmask.flatMap(bytes), !own.isLoopback, own.family == address.family
      else { continue }
      let length = mask.reduce(0) { $0 + $1.nonzeroBitCount }
      // Skip /32 and /128 entries. They describe no subnet, and may be floating IPs that Quoin
      // added.
      guard length < mask.count * 8, let network = IPNetwork(own, length: length),
        network.contains(address)
      else { continue }
      return (String(cString: entry.ifa_name), network)
    }
    return nil
  }

  /// Whether the address is configured on an interface of this host. Testing with bind(2) would be
  /// unreliable, because the `ip_nonlocal_bind` sysctl allows binding to any address.
  package static func isAssigned(_ address: IPAddress) -> Bool {
    var first: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&first) == 0, let first else { return false }
    defer { freeifaddrs(first) }
    return sequence(first: first) { $0.pointee.ifa_next }.contains { entry in
      entry.pointee.ifa_addr.flatMap(bytes).flatMap { IPAddress(bytes: $0) } == address
    }
  }

  /// Extracts the IP address bytes from a `sockaddr`. They follow the family and port fields, and
  /// in IPv6 also the flow label (ip(7), ipv6(7)).
  private static func bytes(of address: UnsafeMutablePointer<sockaddr>) -> [UInt8]? {
    let raw = UnsafeRawPointer(address)
    switch Int32(address.pointee.sa_family) {
    case AF_INET: return Array(UnsafeRawBufferPointer(start: raw + 4, count: 4))
    case AF_INET6: return Array(UnsafeRawBufferPointer(start: raw + 8, count: 16))
    case _: return nil
    }
  }
}
