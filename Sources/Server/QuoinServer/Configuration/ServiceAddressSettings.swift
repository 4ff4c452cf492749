import NetworkTypes
import NodeConfig

/// Per-host restrictions on service addresses (floating IPs). Addresses are defined remotely
/// through the API, so the networks and programs that they may use are restricted by local
/// configuration.
struct ServiceAddressSettings: Hashable, Sendable {
  /// The networks in which this node may hold service addresses. Empty disables them.
  var networks: [IPNetwork]
  /// The directory of the programs that health checks and hooks may run. Nil allows none.
  let programs: String?
  let guardSocket: String

  init(_ values: ConfigurationValues) throws(ConfigurationError) {
    var networks: [IPNetwork] = []
    for text in values.list(.addressesNetworks) ?? [] {
      guard let network = IPNetwork(text) else {
        throw .invalidValue(.addressesNetworks, text, "a network such as 10.77.0.0/24")
      }
      networks.append(network)
    }
    self.networks = networks
    programs = values[.addressesPrograms]
    if let programs, !programs.hasPrefix("/") {
      throw .invalidValue(.addressesPrograms, programs, "the absolute path of a directory")
    }
    guardSocket = values[.vipGuard] ?? VIPConfiguration.defaultGuard
  }
}
