internal import AdminSupport
internal import GuardProtocol
internal import NetworkTypes
internal import NodeConfig

/// The file from which quoin-vipguard.service takes vipguard's options.
struct GuardEnvironmentFile {
  static let path = "/etc/quoin/vipguard.env"
  private static let denial = "VIPGUARD_RESTRICTIONS=--deny "

  let networks: [IPNetwork]
  private let vips: [IPAddress]

  init(_ values: ConfigurationValues) throws(CommandFailure) {
    networks = try Self.networks(.addressesNetworks, in: values)
    let usesGuard = values[.vipMode] == "interface"
    vips = usesGuard ? try Self.networks(.vipAddress, in: values).map(\.address) : []
  }

  /// Returns the file's contents. Each release puts its new options in a new variable that older
  /// unit files ignore, because after a downgrade vipguard would reject those options.
  func text(forwarding families: [IPAddress.Family], denying denied: [String] = []) -> String {
    var permissions = VIPNetworksOption.arguments(vips: vips, serviceNetworks: networks)
    if !families.isEmpty {
      let names = families.map { $0 == .v4 ? "ipv4" : "ipv6" }
      permissions += ["--forwarding", names.joined(separator: ",")]
    }
    let list = networks.map(\.description).joined(separator: ",")
    return ServiceAddressHostSetup.notice
      + (list.isEmpty ? "" : "VIPGUARD_OPTIONS=--networks \(list)\n")
      + "VIPGUARD_PERMISSIONS=\(permissions.joined(separator: " "))\n"
      + (denied.isEmpty ? "" : Self.denial + denied.joined(separator: ",") + "\n")
  }

  /// Returns the values for vipguard's `--deny`. Unless the arguments decide otherwise, a new host
  /// denies everything, and a host with an `old` file keeps its restrictions.
  static func denied(after old: String?, hasBalancer: Bool, allowsLocalBackends: Bool?) -> [String]
  {
    let line = old?.split(separator: "\n").first { $0.hasPrefix(denial) }?.dropFirst(denial.count)
    func wasDenied(_ name: String) -> Bool {
      old == nil || line?.split(separator: ",").contains(name[...]) == true
    }
    let direct = wasDenied("direct") && !hasBalancer
    let local = allowsLocalBackends.map { !$0 } ?? wasDenied("local-backends")
    return (direct ? ["direct"] : []) + (local ? ["local-backends"] : [])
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
