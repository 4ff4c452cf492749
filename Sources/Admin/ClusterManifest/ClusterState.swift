internal import AddressDefinition
internal import AdminSupport
internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// A cluster's current addresses, roles, users and quotas. `kvctl apply` compares a manifest with
/// this, and `kvctl dump` prints it.
package struct ClusterState {
  var status: ClusterStatus
  /// The service addresses, except those that are being removed.
  var addresses: [ServiceAddressDefinition] = []
  var hasPendingRemovals = false
  /// The pinned addresses. A pin is operational state, like a drain, so no manifest has it.
  var pinned: [String] = []
  var roles: [RoleView] = []
  var users: [(name: String, roles: [String])] = []
  var quotas: [QuotaUsage] = []
  /// The authenticated user, or nil while authentication is disabled. The server reports the name,
  /// so it is also known for a token or a client certificate.
  var caller: String?

  var callerRoles: [String] { users.first { $0.name == caller }?.roles ?? [] }

  /// Whether the caller sees only its own user and roles, and may change nothing.
  package var isRestricted: Bool { caller != nil && !callerRoles.contains(AuthChange.root) }

  package static func read(from client: KeyValueClient) async throws -> ClusterState {
    var state = ClusterState(status: try await client.status())
    for address in try await client.serviceAddresses().addresses {
      guard !address.isBeingRemoved else {
        state.hasPendingRemovals = true
        continue
      }
      guard let definition = address.definition, definition.unknownMembers.isEmpty,
        definition.balancers.allSatisfy(\.unknownMembers.isEmpty)
      else {
        throw CommandFailure(
          "cannot read all settings of \(address.address), because kvctl and the cluster have "
            + "different versions; upgrade the older one")
      }
      state.addresses.append(definition)
      if address.pin != nil { state.pinned.append(definition.address) }
    }
    let authentication = try await client.authenticationStatus()
    state.caller = authentication.isEnabled ? authentication.user : nil
    state.roles = try await client.roles()
    state.users = try await client.users().map { ($0.name, $0.roles) }
    state.quotas = try await client.quotas()
    return state
  }

  package var yamlLines: [String] { node.yamlLines }
  package var json: String { node.json }

  private var node: ManifestNode {
    func entry(_ name: String, _ key: String, _ items: [ManifestNode]) -> ManifestNode {
      ManifestNode(.mapping([("name", ManifestNode(name)), (key, ManifestNode(.list(items)))]))
    }
    let definitions = addresses.map { $0.withoutDrains() }.map { (try? $0.canonical()) ?? $0 }
    var sections = [("addresses", definitions.map(\.node))]
    // A partial list would remove everyone else if it were applied with --prune.
    if !isRestricted {
      sections += [
        ("roles", roles.map { entry($0.name, "permissions", $0.permissions.map(\.node)) }),
        ("users", users.map { entry($0.name, "roles", $0.roles.map { ManifestNode($0) }) }),
      ]
      // Releases without quotas reject the section, even if it is empty.
      if !quotas.isEmpty { sections.append(("quotas", quotas.map(\.quota.node))) }
    }
    return ManifestNode(.mapping(sections.map { ($0, ManifestNode(.list($1))) }))
  }
}
