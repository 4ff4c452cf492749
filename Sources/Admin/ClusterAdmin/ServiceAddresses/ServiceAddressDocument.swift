package import AdminSupport
internal import ClientProtocol
internal import JSONText
package import KeyValueClient
internal import NetworkTypes
internal import RaftTypes

/// A service address's definition, as the fields of its JSON document. The server validates them.
package struct ServiceAddressDocument: Equatable {
  private var members: [String: String] = [:]

  /// For each field, the dependent fields that are cleared with it.
  private static let dependents = [
    "check": ["interval", "timeout", "rise", "fall", "start_grace"],
    "hook": ["hook_failure", "hook_timeout", "verify_interval"],
  ]

  package init() {}

  /// Copies the definition of an existing service address. Throws if the server's version is too
  /// old to report it.
  package init(_ address: ServiceAddressList.Address) throws(CommandFailure) {
    guard !address.definition.isEmpty else {
      throw CommandFailure(
        """
        the cluster runs an older version of Quoin that cannot change individual options: \
        upgrade it, or use kvctl address add to replace the whole definition
        """
      )
    }
    members = address.definition
  }

  /// The canonical form of an address, without a prefix length.
  package static func address(_ text: String) throws(CommandFailure) -> String {
    guard let address = IPAddress(String(text.prefix { $0 != "/" })) else {
      throw CommandFailure("'\(text)' is not an IP address", status: .usage)
    }
    return "\(address)"
  }

  /// Sets a string field, unless `text` is nil.
  package mutating func set(_ name: String, _ text: String?) {
    if let text { members[name] = Self.quoted(text) }
  }

  /// Sets a numeric field, unless `number` is nil.
  package mutating func set(_ name: String, _ number: UInt64?) {
    if let number { members[name] = "\(number)" }
  }

  /// Sets a field to a list of strings, unless `list` is nil.
  package mutating func set(_ name: String, _ list: [String]?) {
    if let list { members[name] = "[" + list.map(Self.quoted).joined(separator: ",") + "]" }
  }

  /// Sets a field to a list of numbers, unless `list` is nil.
  package mutating func set(_ name: String, _ list: [UInt64]?) {
    if let list { members[name] = "[" + list.map { "\($0)" }.joined(separator: ",") + "]" }
  }

  /// Removes the field that corresponds to a command-line option.
  package mutating func clear(_ option: String) throws(CommandFailure) {
    let name = String(option.map { $0 == "-" ? "_" : $0 })
    guard name != "address", members.removeValue(forKey: name) != nil else {
      throw CommandFailure(
        "--clear \(option): the service address has no such setting", status: .usage)
    }
    for dependent in Self.dependents[name] ?? [] { members[dependent] = nil }
  }

  /// A field's value without JSON quotes or brackets. List items are separated by commas.
  package subscript(name: String) -> String? {
    members[name].map { $0.filter { $0 != "\"" }.trimmingList }
  }

  /// The fields that `new` removes or changes, each formatted as `name value`.
  package func replaced(by new: ServiceAddressDocument) -> [String] {
    members.keys.sorted().filter { members[$0] != new.members[$0] }.map {
      "\($0) \(self[$0] ?? "")"
    }
  }

  /// Checks whether replacing this definition with `new` would destroy an existing service, and
  /// returns a description of that service, such as "the balancer shop". Returns nil if `new` only
  /// updates the same service, or if nothing would be lost.
  package func serviceDestroyed(by new: ServiceAddressDocument) -> String? {
    // Report nothing if `new` drops the `unit` or `group` field. The server rejects such a
    // definition itself, with a more helpful error.
    guard ["unit", "group"].allSatisfy({ self[$0] == nil || new[$0] != nil }) else { return nil }
    // If the definition has no name, the server uses the IP address as the service's name.
    let name = self["name"] ?? self["address"] ?? ""
    let isRenamed = name != new["name"] ?? self["address"]
    let (isBalancer, becomesBalancer) = (self["port"] != nil, new["port"] != nil)
    if isBalancer { return isRenamed || !becomesBalancer ? "the balancer \(name)" : nil }
    let losesHook = self["hook"] != nil && self["hook"] != new["hook"]
    let losesSettings =
      name != self["address"]
      && withoutDefaults().members.contains {
        !["name", "address"].contains($0.key) && $0.value != new.members[$0.key]
      }
    return isRenamed && (becomesBalancer || losesHook || losesSettings)
      ? "the service \(name)" : nil
  }

  /// Returns a copy without the fields that equal the server's defaults.
  package func withoutDefaults() -> ServiceAddressDocument {
    let defaults = [
      "policy": "spread", "interval": "1s", "timeout": "1s", "rise": "2", "fall": "3",
      "hook_failure": "move", "stop_timeout": "3s", "protocol": "tcp", "backend_check": "tcp",
    ]
    var copy = self
    for (name, value) in defaults where self[name] == value { copy.members[name] = nil }
    return copy
  }

  /// Waits for fresh health reports, which every node sends several times a second. A node reports
  /// a missing check program only after it has probed a new address for conflicts.
  private func freshHealth(of address: String, in cluster: KeyValueClient) async throws
    -> ServiceAddressList
  {
    let hasProgram = self["check"]?.hasPrefix("program:") == true
    let deadline = ContinuousClock.now + (hasProgram ? Limits.firstCheckWait : .zero)
    while true {
      try await Task.sleep(for: .milliseconds(400))
      let list = try await cluster.serviceAddresses()
      let hasResult = list.nodes.flatMap(\.health).contains {
        $0.address == address && [.healthy, .failing, .unable].contains($0.state)
      }
      if hasResult || list.nodes.isEmpty || ContinuousClock.now >= deadline { return list }
    }
  }

  /// Stores the definition in the cluster.
  /// - Returns: warnings about nodes that cannot hold the address yet.
  package func store(in cluster: KeyValueClient) async throws -> [String] {
    try await cluster.defineServiceAddress(members: members)
    let known = try await cluster.members().members.map { "\($0.id.number)" }
    let named = self["nodes"]?.split(separator: ",").map(String.init) ?? []
    let nonMembers = named.filter { !known.contains($0) }.map {
      """
      node \($0) is not a member of the cluster, so it cannot hold the address; see kvctl \
      member ls
      """
    }
    let address = try Self.address(self["address"] ?? "")
    let list = try await freshHealth(of: address, in: cluster)
    let problems = list.nodes.filter { named.isEmpty || named.contains("\($0.id.number)") }
      .compactMap { node in
        node.health.first { $0.address == address && [.failing, .unable].contains($0.state) }
          .map { "node \(node.id.number): \($0.remark)" }
      }
    let none =
      list.nodes.isEmpty
      ? ["addresses.networks is not set on any node; set it with kvctl setup --networks"] : []
    let absent = named.filter { node in
      known.contains(node)
        && !list.nodes.contains { "\($0.id.number)" == node && $0.sinceLastReport != nil }
    }.map { "node \($0) is down, is a witness, or has no addresses.networks" }
    // A unit's takeover may wait indefinitely, unlike the conflict probe of every new address.
    let waits = list.addresses
      .filter { $0.address == address && self["unit"] != nil && !list.isServing($0) }
      .map { "for now, \(address) \(list.condition(of: $0).problem)" }
    return nonMembers + problems + (none.isEmpty ? absent + waits : none)
  }

  private static func quoted(_ text: String) -> String {
    var writer = JSONWriter()
    writer.value(text)
    return String(decoding: writer.bytes, as: UTF8.self)
  }
}

extension String {
  fileprivate var trimmingList: String { hasPrefix("[") ? String(dropFirst().dropLast()) : self }
}
