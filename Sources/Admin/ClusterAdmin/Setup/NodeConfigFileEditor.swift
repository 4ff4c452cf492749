internal import AdminSupport
internal import ClusterBootstrap
internal import Glibc
internal import LinuxNetwork
internal import NetworkTypes
internal import NodeConfig

/// The node.yaml of a machine that is being set up. Existing settings and comments are preserved.
struct NodeConfigFileEditor {
  typealias SettingValues = [(key: ConfigurationKey, value: String)]

  let path: String
  /// The file's contents before setup, or nil if it did not exist.
  let original: ConfigurationFile?
  private let base: ConfigurationFile

  private static let template = """
    \(MembershipRecord.configurationHeader)
    # After a change, run: systemctl restart quoin-kvnode
    node:
      id: 1
      data: /var/lib/quoin/n1
    listen:
      client: "127.0.0.1:7379"
      peer: "127.0.0.1:7380"
    profile: lan
    history:
      keep: 24h, 1000000

    """

  init(at path: String, withoutBackups: Bool = false) throws(CommandFailure) {
    self.path = path
    original = access(path, F_OK) == 0 ? try LocalCluster.configuration(at: path) : nil
    let file: ConfigurationFile
    do { file = try original ?? ConfigurationFile(text: Self.template, path: path) } catch {
      throw CommandFailure("\(error)")
    }
    guard let base = withoutBackups ? file.removing(section: "backup") : file else {
      throw CommandFailure(
        "cannot remove the backup section from \(path); edit the file manually; nothing was "
          + "changed", status: .usage)
    }
    self.base = base
  }

  /// Whether this is the file that the systemd unit reads.
  var isStandard: Bool { (try? Paths.absolute(path)) == InstalledNode.configuration }

  /// Whether the node is a witness, by `options` or by an earlier setup. Throws if it would also
  /// have settings with which a witness does not start.
  func isWitness(with options: MachineSetup.Options) throws(CommandFailure) -> Bool {
    guard options.isWitness || base[.nodeWitness] == "on" else { return false }
    let holdsAddresses = [options.vip, options.networks].contains { ($0 ?? "none") != "none" }
    guard !holdsAddresses, !options.enablesForwarding, options.units.isEmpty else {
      throw CommandFailure(
        "this machine is a witness, which holds no address: omit --vip, --networks, --balancer "
          + "and --unit, or delete node.witness from \(path); nothing was changed", status: .usage)
    }
    let keys: [ConfigurationKey] = [.nodePreferred, .vipAddress, .addressesNetworks]
    let conflicts = keys.filter { base[$0] != nil }.map {
      $0 == .nodePreferred ? $0.rawValue : $0.section
    }
    guard conflicts.isEmpty else {
      throw CommandFailure(
        "a witness cannot lead or hold addresses: delete \(conflicts.joined(separator: " and ")) "
          + "from \(path); nothing was changed", status: .usage)
    }
    return true
  }

  func revised(with values: SettingValues) throws(CommandFailure) -> ConfigurationFile {
    guard let file = base.merging(values) else {
      let key = values.first { base.merging([$0]) == nil } ?? values[0]
      throw CommandFailure(
        "cannot set \(key.key.rawValue) to \(key.value) in \(path); edit the file manually; "
          + "nothing was changed", status: .usage)
    }
    return file
  }

  func write(_ file: ConfigurationFile, in transaction: NodeSetupUndoLog) throws(CommandFailure) {
    try transaction.write(file.text, to: path)
    for key in ConfigurationKey.allCases where original != nil && file[key] != original?[key] {
      transaction.report(
        file[key] == nil ? .remove : .set, key.rawValue + (file[key].map { " to \($0)" } ?? ""))
    }
    // Make a new configuration file readable by the user that kvnode runs as, regardless of the
    // umask.
    if original == nil, !transaction.isDryRun { chmod(path, 0o644) }
  }

  /// Returns the `vip` settings, using the network interface whose subnet contains the VIP. Empty
  /// if `text` is "none".
  /// - Parameter text: Comma-separated addresses, each with an optional prefix length.
  static func virtualAddress(_ text: String, forHost host: String) throws(CommandFailure)
    -> SettingValues
  {
    guard text != "none" else { return [] }
    let addresses = text.split(separator: ",").map { word in
      IPAddress(String(word.prefix { $0 != "/" }.filter { $0 != " " }))
    }
    guard let first = addresses.first ?? nil, !addresses.contains(nil),
      !addresses.contains(IPAddress(host))
    else {
      throw CommandFailure(
        "--vip \(text) must be an unused IP address, without a port; nothing was changed",
        status: .usage)
    }
    guard let interface = HostInterface.reaching(first) else {
      throw CommandFailure(
        "the VIP \(first) is not in any of this machine's subnets; correct it, or pass --vip "
          + "none; nothing was changed", status: .usage)
    }
    let list = addresses.compactMap { $0?.description }.joined(separator: ",")
    return [(.vipMode, "interface"), (.vipAddress, list), (.vipInterface, interface)]
  }

  /// Returns the `addresses` section of node.yaml, allowing service addresses (floating IPs) in the
  /// comma-separated networks in `text`. If `text` is nil, a new installation allows the host's own
  /// subnet. The directory for hook and health check programs defaults to one that only root can
  /// write to.
  func serviceNetworks(_ text: String?, forHost host: String) throws(CommandFailure)
    -> SettingValues
  {
    let programs: SettingValues =
      base[.addressesPrograms] == nil ? [(.addressesPrograms, "/etc/quoin/programs")] : []
    guard let text else {
      guard SystemdController.isPresent, original == nil, let own = IPAddress(host),
        let network = HostInterface.subnet(of: own)?.network
      else { return [] }
      return [(.addressesNetworks, "\(network)")] + programs
    }
    if text == "none", base[.addressesNetworks] == nil { return [] }
    guard text.split(separator: ",").allSatisfy({ IPNetwork(String($0)) != nil }), !text.isEmpty
    else {
      throw CommandFailure(
        "--networks takes networks such as 10.0.0.0/24; to allow none after the first setup, edit "
          + path, status: .usage)
    }
    return [(.addressesNetworks, text)] + programs
  }

  /// Returns the settings that this machine inherits from an existing member. Local `vip` and
  /// `backup` sections take precedence.
  /// - Parameter needsVIP: False if a VIP was specified explicitly, or if this node never becomes
  ///   leader.
  func inherited(
    from shared: [String: String], forHost host: String, needsVIP: Bool
  ) throws(CommandFailure) -> SettingValues {
    var skipped = ["vip", "backup"].filter(base.hasSection)
    let address = shared[ConfigurationKey.vipAddress.rawValue]
    let mode = shared[ConfigurationKey.vipMode.rawValue]
    if !needsVIP || address == nil { skipped.append("vip") }
    var values: SettingValues = ConfigurationKey.inherited.compactMap { key in
      skipped.contains(key.section) ? nil : shared[key.rawValue].map { (key, $0) }
    }
    guard !skipped.contains("vip"), let address else { return values }
    guard mode != "command" else {
      throw CommandFailure(
        "the cluster moves its VIP with a hook program, which must be configured on each "
          + "host; add the vip section to \(path), or pass --vip none, and repeat the command",
        status: .usage)
    }
    guard mode == "interface" else { return values }
    values.removeAll { [.vipMode, .vipAddress].contains($0.key) }
    return try Self.virtualAddress(address, forHost: host) + values
  }
}
