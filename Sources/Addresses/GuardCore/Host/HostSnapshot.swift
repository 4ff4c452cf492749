import Determinism
import GuardProtocol
import NetworkTypes

/// An observation, indexed for choosing each address's interface.
struct HostSnapshot {
  typealias Link = HostObservation.Link

  let observation: HostObservation
  /// The addresses that no guard added.
  let ownAddresses: [HostObservation.Address]
  let links: SortedMap<Int32, Link>
  private var configured = SortedMap<IPAddress, [HostObservation.Address]>()

  init(_ observation: HostObservation = HostObservation(links: [], addresses: [])) {
    self.observation = observation
    ownAddresses = observation.addresses.filter { !$0.isManaged }
    links = SortedMap(observation.links.map { ($0.index, $0) })
    for entry in observation.addresses.sorted(by: { $0.network.address < $1.network.address }) {
      configured[entry.network.address] =
        interfaceAddresses(matching: entry.network.address) + [entry]
    }
  }

  func interfaceAddresses(matching address: IPAddress) -> [HostObservation.Address] {
    configured[address] ?? []
  }

  func name(of index: Int32) -> String { links[index]?.name ?? "interface \(index)" }

  /// The host's own address on `link` whose subnet contains `address`, with the longest prefix.
  func subnet(of address: IPAddress, on link: Int32) -> IPNetwork? {
    subnets(of: address).filter { $0.link == link }.map(\.network).max { $0.length < $1.length }
  }

  /// One of the host's own addresses on `link`, in the subnet of `address` if it has one.
  func source(for address: IPAddress, on link: Int32) -> IPAddress? {
    let own = ownAddresses.first { $0.link == link && $0.network.address.family == address.family }
    return (subnet(of: address, on: link) ?? own?.network)?.address
  }

  /// Chooses the interface for an address.
  /// - Parameter present: the index of the interface chosen last time.
  func link(for entry: GuardHello.InterfaceAddress, present: Int32?) throws(HostNetworkError)
    -> Link
  {
    let link =
      if let name = entry.interface {
        try link(named: name, present: present)
      } else {
        try link(reaching: entry.address, present: present)
      }
    guard link.hardware != nil else {
      throw HostNetworkError(
        "\(link.name) is not an Ethernet interface, so \(entry.address) cannot be announced")
    }
    return link
  }

  /// A few addresses of other hosts in the subnet, for looking up its route.
  func neighbors(in subnet: IPNetwork) -> [IPAddress] {
    let bytes = subnet.address.bytes
    var found: [IPAddress] = []
    for bits in 1...UInt8.max where found.count < Limits.routeSamples {
      // The first address of an IPv6 subnet is local to every router (RFC 4291, 2.6.1).
      guard let last = bytes.last, last != bits,
        let other = IPAddress(bytes: bytes.dropLast() + [last ^ bits]), subnet.contains(other),
        !subnet.isReserved(other), configured[other] == nil
      else { continue }
      found.append(other)
    }
    return found
  }

  private func subnets(of address: IPAddress) -> [HostObservation.Address] {
    ownAddresses.filter { $0.network.address != address && $0.network.contains(address) }
  }

  private func link(named name: String, present: Int32?) throws(HostNetworkError) -> Link {
    if let link = links.values.first(where: {
      $0.name == name || $0.alternativeNames.contains(name)
    }) {
      return link
    }
    if let present, let renamed = links[present] { return renamed }
    let names = links.values.prefix(Limits.listedInterfaces).map(\.name).joined(separator: ", ")
    throw HostNetworkError(
      "interface \(name) does not exist (this host has \(names)); check whether it was renamed or "
        + "is created later during boot")
  }

  private func link(reaching address: IPAddress, present: Int32?) throws(HostNetworkError) -> Link {
    let candidates = subnets(of: address).compactMap { own in
      links[own.link].map { (link: $0, length: own.network.length) }
    }
    if let kept = candidates.first(where: { $0.link.index == present && $0.link.hasCarrier }) {
      return kept.link
    }
    // The prefix outranks carrier: an interface in a wider subnet is on another segment.
    func rank(_ link: Link, _ length: Int) -> (Int, Int, Int, Int) {
      (length, link.hardware == nil ? 0 : 1, link.hasCarrier ? 1 : 0, link.index == present ? 1 : 0)
    }
    guard let best = candidates.max(by: { rank($0.link, $0.length) < rank($1.link, $1.length) })
    else { throw HostNetworkError("no interface of this host is in the network of \(address)") }
    return best.link
  }
}

extension IPNetwork {
  /// Whether `address` is the network or broadcast address of this IPv4 subnet. A /31 subnet has
  /// neither (RFC 3021).
  func isReserved(_ address: IPAddress) -> Bool {
    guard address.family == .v4, length < 31 else { return false }
    let mask = UInt32.max >> length
    let host = address.bytes.reduce(0) { $0 << 8 | UInt32($1) } & mask
    return host == 0 || host == mask
  }
}
