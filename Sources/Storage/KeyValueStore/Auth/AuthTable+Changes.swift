internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

extension AuthTable {
  /// Applies the changes atomically.
  /// - Parameter uniqueID: a number that has never been used before. It becomes the new
  ///   `passwordVersion` or `authVersion` of the affected users.
  mutating func apply(_ requested: [AuthChange], uniqueID: UInt64) -> CommandResult.Outcome {
    var next = self
    do throws(AuthChangeError) {
      for change in requested { try next.apply(change, uniqueID) }
      try next.checkRoot(wasEnabled: isEnabled)
    } catch {
      return .refused(.rights(error))
    }
    next.changes += 1
    next.rehash()
    self = next
    return .rightsChanged
  }

  private mutating func apply(_ change: AuthChange, _ uniqueID: UInt64) throws(AuthChangeError) {
    switch change {
    case .enable: isEnabled = true
    case .disable: isEnabled = false
    case .addUser(let name, let password):
      guard AuthChange.isName(name) else { throw .badName }
      guard users[name] == nil else { throw .userExists }
      guard users.count < Limits.users else { throw .tooMany }
      users[name] = User(
        password: password.map(Self.copy), passwordVersion: password == nil ? 0 : uniqueID,
        authVersion: uniqueID)
    case .setPassword(let name, let password):
      try update(name, uniqueID) {
        $0.password = password.map(Self.copy)
        $0.passwordVersion = password == nil ? 0 : uniqueID
      }
    case .removeUser(let name):
      guard users.remove(name) != nil else { throw .noSuchUser }
    case .grant(let role, let name):
      guard users[name] != nil else { throw .noSuchUser }
      guard roles[role] != nil || role == AuthChange.root else { throw .noSuchRole }
      guard users[name].map({ $0.roles.count < Limits.rolesPerUser }) ?? false else {
        throw .tooMany
      }
      try update(name, uniqueID) { user in
        guard !user.roles.contains(role) else { return }
        user.roles.append(role)
        user.roles.sort()
      }
    case .revoke(let role, let name):
      guard let user = users[name] else { throw .noSuchUser }
      guard user.roles.contains(role) else { throw .roleNotGranted }
      try update(name, uniqueID) { $0.roles.removeAll { $0 == role } }
    case .addRole, .removeRole, .permit, .forbid: try applyToRole(change, uniqueID)
    }
  }

  private mutating func applyToRole(
    _ change: AuthChange, _ uniqueID: UInt64
  ) throws(AuthChangeError) {
    switch change {
    case .addRole(let name):
      guard AuthChange.isName(name) else { throw .badName }
      guard roles[name] == nil else { throw .roleExists }
      guard roles.count < Limits.roles else { throw .tooMany }
      roles[name] = Role()
    case .removeRole(let name):
      guard name != AuthChange.root || !isEnabled else { throw .rootIsNeeded }
      guard roles.remove(name) != nil else { throw .noSuchRole }
      bumpAuthVersions(name, uniqueID)
      users.updateAll { _, user in user.roles.removeAll { $0 == name } }
    case .permit(let name, let permission):
      guard var role = roles[name] else { throw .noSuchRole }
      guard !KeySpan(permission.range).isEmpty else { throw .emptyRange }
      let copy = Permission(permission.access, on: Self.copy(permission.range))
      var permissions = role.permissions.filter { $0.range != permission.range }
      guard permissions.count < Limits.permissionsPerRole else { throw .tooMany }
      permissions.append(copy)
      permissions.sort { KeySpan($0.range).precedes(KeySpan($1.range)) }
      role.set(permissions)
      roles[name] = role
      bumpAuthVersions(name, uniqueID)
    case .forbid(let name, let range):
      guard var role = roles[name] else { throw .noSuchRole }
      let remaining = role.permissions.filter { $0.range != range }
      guard remaining.count < role.permissions.count else { throw .permissionNotGranted }
      role.set(remaining)
      roles[name] = role
      bumpAuthVersions(name, uniqueID)
    case .enable, .disable, .addUser, .setPassword, .removeUser, .grant, .revoke: break
    }
  }

  private mutating func update(
    _ name: String, _ uniqueID: UInt64, _ change: (inout User) -> Void
  ) throws(AuthChangeError) {
    let isKnown = users.update(name) { user in
      change(&user)
      user.authVersion = uniqueID
      return true
    }
    guard isKnown == true else { throw .noSuchUser }
  }

  /// Updates the auth version of every user with this role, which invalidates their tokens.
  private mutating func bumpAuthVersions(_ role: String, _ uniqueID: UInt64) {
    users.updateAll { _, user in
      if user.roles.contains(role) { user.authVersion = uniqueID }
    }
  }

  /// While authentication is enabled, the root user must keep its password and role, to prevent a
  /// lockout.
  private func checkRoot(wasEnabled: Bool) throws(AuthChangeError) {
    guard isEnabled else { return }
    let root = users[AuthChange.root]
    guard root?.password == nil || root?.roles.contains(AuthChange.root) != true else { return }
    if wasEnabled { throw .rootIsNeeded }
    guard let root else { throw .noRoot }
    throw root.roles.contains(AuthChange.root) ? .rootLacksPassword : .rootLacksRole
  }

  // Copies the bytes, because slices would retain the whole log entry's buffer.
  private static func copy(_ password: PasswordRecord) -> PasswordRecord {
    var copy = password
    copy.salt = Array(password.salt)[...]
    copy.publicKey = Array(password.publicKey)[...]
    return copy
  }

  private static func copy(_ range: KeyRange) -> KeyRange {
    let end: KeyRange.End =
      if case .before(let bound) = range.end { .before(Array(bound)[...]) } else { range.end }
    return KeyRange(start: Array(range.start)[...], end: end)
  }
}

extension KeySpan {
  fileprivate func precedes(_ other: KeySpan) -> Bool {
    guard low == other.low else { return low.lexicographicallyPrecedes(other.low) }
    guard let high else { return false }
    return other.high.map { high.lexicographicallyPrecedes($0) } ?? true
  }
}
