internal import AdminSupport
internal import GuardProtocol
internal import NetworkTypes
internal import NodeConfig

/// The file from which quoin-vipguard.service takes vipguard's options.
struct GuardEnvironmentFile {
  static let path = "/etc/quoin/vipguard.env"

  let networks: [IPNetwork]
  private let vips: [IPAddress]

  init(_ values: ConfigurationValues) throws(CommandFailure) {
    networks = try Self.networks(.addressesNetworks, in: values)
    let usesGuard = values[.vipMode] == "interface"
    vips = usesGuard ? try Self.networks(.vipAddress, in: values).map(\.address) : []
  }

  /// The vipguard of 1b4cc6d rejects the newer options. They have a variable that its unit file
  /// does not use, so that it starts after a rollback.
  func text(forwarding families: [IPAddress.Family]) -> String {
    var permissions = VIPNetworksOption.arguments(vips: vips, serviceNetworks: networks)
    if !families.isEmpty {
      let names = families.map { $0 == .v4 ? "ipv4" : "ipv6" }
      permissions += ["--forwarding", names.joined(separator: ",")]
    }
    let list = networks.map(\.description).joined(separator: ",")
    return ServiceAddressHostSetup.notice
      + (list.isEmpty ? "" : "VIPGUARD_OPTIONS=--networks \(list)\n")
      + "VIPGUARD_PERMISSIONS=\(permissions.joined(separator: " "))\n"
  }

  private static func networks(_ key: ConfigurationKey, in values: ConfigurationValues)
    throws(CommandFailure) -> [IPNetwork]
  {
    try (values.list(key) ?? []).filter { !$0.isEmpty }.map { text throws(CommandFailure) in
      if let network = IPNetwork(text) { return network }
      throw CommandFailure(
        "\(key.rawValue): \"\(text)\" is not an IP address or network; correct node.yaml",
        status: .usage)
    }
  }
}
