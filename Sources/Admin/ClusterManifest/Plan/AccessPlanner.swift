internal import ClientProtocol
internal import KeyValueClient

/// Plans the changes to roles and users. The permissions of a listed role and the roles of a listed
/// user are exact, so that narrowing them in the file takes access away.
struct AccessPlanner {
  private static let ownAccess = "to keep your own access"

  private let cluster: ClusterState
  private let prunes: Bool
  private var plan = ApplyPlan()

  static func plan(_ manifest: Manifest, on cluster: ClusterState, prunes: Bool)
    throws(ManifestError) -> ApplyPlan
  {
    var planner = Self(cluster: cluster, prunes: prunes)
    try planner.checkRolesExist(in: manifest)
    if let roles = manifest.roles { planner.plan(roles) }
    if let users = manifest.users { planner.plan(users) }
    var plan = planner.plan
    let ownRoles = cluster.callerRoles
    plan.steps.sort { planner.phase(of: $0, ownRoles) < planner.phase(of: $1, ownRoles) }
    return plan
  }

  /// Grants precede revocations, so that replacing a role or permission interrupts no client. The
  /// changes to the caller's own access come last, because they may take away its access.
  private func phase(of step: ApplyStep, _ ownRoles: [String]) -> Int {
    switch step.operation {
    case .permit(let role, _): ownRoles.contains(role) ? 3 : 0
    case .grant(_, let user): user == cluster.caller ? 3 : 0
    case .addRole, .addUser, .define, .removeAddress, .quota: 0
    case .forbid(let role, _): ownRoles.contains(role) ? 4 : 1
    case .revoke(_, let user): user == cluster.caller ? 4 : 1
    case .removeUser: 1
    case .removeRole: 2
    }
  }

  private func checkRolesExist(in manifest: Manifest) throws(ManifestError) {
    let remaining =
      prunes && manifest.roles != nil ? cluster.callerRoles : cluster.roles.map(\.name)
    let known = Set(remaining + (manifest.roles ?? []).map(\.name) + [AuthChange.root])
    var errors = ManifestError()
    for user in manifest.users ?? [] {
      for role in user.roles where !known.contains(role.value) {
        errors.collect { () throws(ManifestError) in
          throw ManifestError(
            "user \(user.name) has the undefined role \(role.value); add it to roles",
            line: role.line)
        }
      }
    }
    try errors.throwIfAny()
  }

  private mutating func plan(_ roles: [Manifest.Role]) {
    let current = Dictionary(cluster.roles.map { ($0.name, $0.permissions) }) { first, _ in first }
    let ownRoles = cluster.callerRoles
    for role in roles {
      let (name, existing) = (role.name, current[role.name] ?? [])
      if current[name] == nil { plan.steps.append(ApplyStep(.addRole(name), line: role.line)) }
      for permission in role.permissions where !existing.contains(permission.value) {
        plan.steps.append(ApplyStep(.permit(role: name, permission.value), line: permission.line))
      }
      let ranges = Set(role.permissions.map(\.value.range))
      for permission in existing where !ranges.contains(permission.range) {
        plan.steps.append(ApplyStep(.forbid(role: name, permission.range), line: role.line))
      }
    }
    // The role root works without a definition, and removing one would revoke it from everyone.
    let names = Set(roles.map(\.name) + [AuthChange.root])
    for role in cluster.roles where !names.contains(role.name) {
      remove(.removeRole(role.name), unless: ownRoles.contains(role.name) ? Self.ownAccess : nil)
    }
  }

  private mutating func plan(_ users: [Manifest.User]) {
    let current = Dictionary(cluster.users.map { ($0.name, $0.roles) }) { first, _ in first }
    for user in users {
      let (name, roles) = (user.name, user.roles.map(\.value))
      guard let existing = current[name] else {
        plan.steps.append(ApplyStep(.addUser(name, roles: roles), line: user.line))
        plan.notes.append(
          "user \(name) needs a client certificate, or a password: kvctl user passwd \(name)")
        continue
      }
      for role in user.roles where !existing.contains(role.value) {
        plan.steps.append(ApplyStep(.grant(role: role.value, user: name), line: role.line))
      }
      for role in existing where !roles.contains(role) {
        let step = ApplyStep(.revoke(role: role, user: name), line: user.line)
        if role == AuthChange.root, let reason = reasonToKeep(user: name) {
          plan.notes.append("skipped, \(reason): \(step.summary)")
        } else {
          plan.steps.append(step)
        }
      }
    }
    let names = Set(users.map(\.name))
    for user in cluster.users where !names.contains(user.name) {
      remove(.removeUser(user.name), unless: reasonToKeep(user: user.name))
    }
  }

  private func reasonToKeep(user: String) -> String? {
    if user == cluster.caller { return Self.ownAccess }
    return user == AuthChange.root ? "as authentication needs root" : nil
  }

  private mutating func remove(_ operation: ApplyStep.Operation, unless reasonToKeep: String?) {
    let step = ApplyStep(operation)
    if let reasonToKeep {
      if prunes { plan.notes.append("skipped, \(reasonToKeep): \(step.summary)") }
    } else if prunes {
      plan.steps.append(step)
    } else {
      plan.unpruned.append(step.summary)
    }
  }
}
