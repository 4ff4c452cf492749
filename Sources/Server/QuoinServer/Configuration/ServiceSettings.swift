import NetworkTypes
import NodeConfig

/// What service addresses may do on this host. The table of addresses comes over the network; what
/// could hurt the host is said here.
struct ServiceSettings: Hashable, Sendable {
  /// Empty: this node holds no service address.
  let networks: [IPNetwork]
  /// The directory of the programs that checks and hooks may name; nil: none.
  let programs: String?
  let guardSocket: String

  init(_ values: ConfigurationValues) throws(ConfigurationFault) {
    var networks: [IPNetwork] = []
    for word in values.list(.addressesNetworks) ?? [] {
      guard let network = IPNetwork(word) else {
        throw .unusable(.addressesNetworks, word, "a network such as 10.77.0.0/24")
      }
      networks.append(network)
    }
    self.networks = networks
    programs = values[.addressesPrograms]
    if let programs, !programs.hasPrefix("/") {
      throw .unusable(.addressesPrograms, programs, "the absolute path of a directory")
    }
    guardSocket = values[.vipGuard] ?? VirtualAddress.defaultGuard
  }
}
