package import NetworkTypes

/// The interfaces of this host.
package enum HostInterface {
  /// The interface whose subnet contains the address, if any.
  package static func reaching(_ address: IPAddress) -> String? { subnet(of: address)?.interface }

  /// The local subnet that contains the address, and its interface.
  package static func subnet(of address: IPAddress) -> (interface: String, network: IPNetwork)? {
    let entries = (try? InterfaceAddresses(owner: nil).all()) ?? []
    // Skip /32 and /128 entries. They describe no subnet, and may be floating IPs that Quoin added.
    for entry in entries where !entry.isHost && !entry.address.isLoopback {
      let length = Int(entry.prefixLength)
      let prefix = entry.address.bytes.enumerated().map { index, byte -> UInt8 in
        byte & ~(UInt8.max >> max(0, length - 8 * index))
      }
      guard let base = IPAddress(bytes: prefix), let network = IPNetwork(base, length: length),
        network.contains(address), let name = NetworkInterface.name(of: entry.interface)
      else { continue }
      return (name, network)
    }
    return nil
  }

  /// The interfaces whose subnet overlaps one of `networks`, or with nil, all that have an address.
  package static func names(on networks: [IPNetwork]?) throws(NetworkError) -> [String] {
    try InterfaceAddresses(owner: nil).all().filter { entry in
      let subnet = IPNetwork(entry.address, length: Int(entry.prefixLength))
      let overlaps = networks?.contains {
        $0.contains(entry.address) || subnet?.contains($0.address) == true
      }
      return !entry.address.isLoopback && overlaps != false
    }.compactMap { NetworkInterface.name(of: $0.interface) }
  }

  /// Whether the address is configured on an interface of this host. Testing with bind(2) would be
  /// unreliable, because the `ip_nonlocal_bind` sysctl allows binding to any address.
  package static func isAssigned(_ address: IPAddress) -> Bool {
    (try? ConfiguredAddress.all(of: address, by: NetlinkSocket(.route)))?.isEmpty == false
  }
}
