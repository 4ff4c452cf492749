import GuardProtocol
import NetworkTypes

/// Where one address belongs on this host.
struct AddressPlacement {
  let address: IPAddress
  let link: HostObservation.Link
  /// The host's own address on the link, in the same subnet.
  let subnet: IPNetwork?
  /// The latest `subnet` that was not nil. It distinguishes a host that lost its address from a VIP
  /// that was always outside the host's subnets.
  let lastSubnet: IPNetwork?

  init(_ entry: GuardHello.InterfaceAddress, in host: HostSnapshot, previous: AddressPlacement?)
    throws(HostNetworkError)
  {
    address = entry.address
    link = try host.link(for: entry, present: previous?.link.index)
    subnet = host.subnet(of: address, on: link.index)
    lastSubnet = subnet ?? previous?.lastSubnet
  }

  var carrierProblem: String? {
    link.hasCarrier ? nil : "the link is down: \(link.name) has no carrier; see ip link show"
  }
}
