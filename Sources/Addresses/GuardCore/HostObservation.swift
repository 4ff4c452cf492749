package import NetworkTypes

/// The host's interfaces, addresses and network settings at one moment.
package struct HostObservation: Hashable, Sendable {
  package struct Link: Hashable, Sendable {
    /// Survives a rename, and changes when the interface is recreated.
    package var index: Int32
    package var name: String
    package var alternativeNames: [String] = []
    /// Nil if the link is not Ethernet.
    package var hardware: HardwareAddress?
    /// Whether the link is both enabled and connected.
    package var hasCarrier: Bool

    package init(index: Int32, name: String, hardware: HardwareAddress?, hasCarrier: Bool) {
      (self.index, self.name, self.hardware, self.hasCarrier) = (index, name, hardware, hasCarrier)
    }
  }

  package struct Address: Hashable, Sendable {
    /// The address with its prefix length.
    package var network: IPNetwork
    package var link: Int32
    /// Whether a vipguard added the address.
    package var isManaged: Bool
    /// Whether it was added with `addPinned`, by any vipguard.
    package var isPinned = false

    package init(_ network: IPNetwork, link: Int32, isManaged: Bool) {
      (self.network, self.link, self.isManaged) = (network, link, isManaged)
    }
  }

  package var links: [Link]
  package var addresses: [Address]

  package init(links: [Link], addresses: [Address]) {
    (self.links, self.addresses) = (links, addresses)
  }
}
