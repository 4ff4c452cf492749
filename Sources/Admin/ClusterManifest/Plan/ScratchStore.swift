internal import AddressDefinition
internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftTypes

/// A local copy of a cluster's addresses, roles and users in the real state machine. A plan runs
/// here first, so the store's limits and rules are checked without being restated.
struct ScratchStore {
  private(set) var store = Store()
  init(_ cluster: ClusterState) {
    let level = min(cluster.status.level, .newest)
    let position = LogPosition(term: Term(1), index: store.appliedIndex.next)
    _ = store.apply(Entry(position: position, logTime: .zero, payload: .level(level)))
    // The state is read with several requests, so it may be inconsistent. What is rejected here
    // only weakens the check: the cluster still validates every write.
    for service in cluster.addresses.compactMap({ try? $0.stored() }) {
      try? apply(.service(.define(service)))
    }
    var changes: [AuthChange] = []
    for role in cluster.roles {
      changes += [.addRole(role.name)] + role.permissions.map { .permit(role: role.name, $0) }
    }
    for user in cluster.users { changes += Self.addUser(user.name, roles: user.roles) }
    for start in stride(from: 0, to: changes.count, by: Limits.authChangesPerCommand) {
      try? apply(.auth(Array(changes[start...].prefix(Limits.authChangesPerCommand))))
    }
  }

  mutating func apply(_ step: ApplyStep) throws(ManifestError) {
    do {
      try apply(operation(for: step.operation))
    } catch {
      let reason = (error as? ClientError)?.message ?? "\(error)"
      throw ManifestError("cannot \(step.summary): \(reason)", line: step.line)
    }
  }

  private mutating func apply(_ operation: Command.Operation) throws(ClientError) {
    try operation.checkSizes()
    let result = store.apply(
      Command(operation).encoded()[...], at: store.appliedIndex.next, time: .zero)
    if case .refused(let rejection) = result.outcome { throw ClientError(rejection) }
  }

  private func operation(for step: ApplyStep.Operation) throws(DefinitionError) -> Command.Operation
  {
    switch step {
    case .define(let new, _):
      let old = store.services.entries[try new.stored().address]?.service
      let service = try new.keepingDrains(of: old.map { .init($0) } ?? new).stored()
      return .service(.redefine(service, ifVersion: nil))
    case .removeAddress(let address):
      return .service(.remove(try ServiceAddressDefinition(address).stored().address))
    case .addRole(let name): return .auth([.addRole(name)])
    case .removeRole(let name): return .auth([.removeRole(name)])
    case .permit(let role, let permission): return .auth([.permit(role: role, permission)])
    case .forbid(let role, let range): return .auth([.forbid(role: role, range)])
    case .addUser(let name, let roles): return .auth(Self.addUser(name, roles: roles))
    case .removeUser(let name): return .auth([.removeUser(name)])
    case .grant(let role, let user): return .auth([.grant(role: role, to: user)])
    case .revoke(let role, let user): return .auth([.revoke(role: role, from: user)])
    case .quota(let quota, _): return .quota(quota)
    }
  }

  private static func addUser(_ name: String, roles: [String]) -> [AuthChange] {
    [.addUser(name, password: nil)] + roles.map { .grant(role: $0, to: name) }
  }
}
