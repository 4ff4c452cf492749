internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

extension RightsTable {
  /// Does all of these changes, or none.
  /// - Parameter fresh: a number that nothing had before.
  mutating func apply(_ wanted: [RightsChange], fresh: UInt64) -> CommandResult.Outcome {
    var next = self
    do throws(RightsFault) {
      for change in wanted { try next.apply(change, fresh) }
      try next.checkRoot(wasEnabled: isEnabled)
    } catch {
      return .refused(.rights(error))
    }
    next.changes += 1
    next.rehash()
    self = next
    return .rightsChanged
  }

  private mutating func apply(_ change: RightsChange, _ fresh: UInt64) throws(RightsFault) {
    switch change {
    case .enable: isEnabled = true
    case .disable: isEnabled = false
    case .addUser(let name, let password):
      guard RightsChange.isName(name) else { throw .badName }
      guard users[name] == nil else { throw .userExists }
      guard users.count < Limits.users else { throw .tooMany }
      users[name] = User(
        password: password.map(Self.copy), number: password == nil ? 0 : fresh, changed: fresh)
    case .setPassword(let name, let password):
      try update(name, fresh) {
        $0.password = password.map(Self.copy)
        $0.number = password == nil ? 0 : fresh
      }
    case .removeUser(let name):
      guard users.remove(name) != nil else { throw .noSuchUser }
    case .grant(let role, let name):
      guard users[name] != nil else { throw .noSuchUser }
      guard roles[role] != nil || role == RightsChange.root else { throw .noSuchRole }
      guard users[name].map({ $0.roles.count < Limits.rolesOfUser }) ?? false else {
        throw .tooMany
      }
      try update(name, fresh) { user in
        guard !user.roles.contains(role) else { return }
        user.roles.append(role)
        user.roles.sort()
      }
    case .revoke(let role, let name):
      guard let user = users[name] else { throw .noSuchUser }
      guard user.roles.contains(role) else { throw .roleNotGranted }
      try update(name, fresh) { $0.roles.removeAll { $0 == role } }
    case .addRole, .removeRole, .permit, .forbid: try applyToRole(change, fresh)
    }
  }

  private mutating func applyToRole(
    _ change: RightsChange, _ fresh: UInt64
  ) throws(RightsFault) {
    switch change {
    case .addRole(let name):
      guard RightsChange.isName(name) else { throw .badName }
      guard roles[name] == nil else { throw .roleExists }
      guard roles.count < Limits.roles else { throw .tooMany }
      roles[name] = Role()
    case .removeRole(let name):
      guard name != RightsChange.root || !isEnabled else { throw .rootIsNeeded }
      guard roles.remove(name) != nil else { throw .noSuchRole }
      touch(name, fresh)
      users.updateAll { _, user in user.roles.removeAll { $0 == name } }
    case .permit(let name, let permission):
      guard var role = roles[name] else { throw .noSuchRole }
      guard !KeySpan(permission.range).isEmpty else { throw .emptyRange }
      let copy = Permission(permission.access, on: Self.copy(permission.range))
      var permissions = role.permissions.filter { $0.range != permission.range }
      guard permissions.count < Limits.permissionsOfRole else { throw .tooMany }
      permissions.append(copy)
      permissions.sort { KeySpan($0.range).precedes(KeySpan($1.range)) }
      role.set(permissions)
      roles[name] = role
      touch(name, fresh)
    case .forbid(let name, let range):
      guard var role = roles[name] else { throw .noSuchRole }
      let left = role.permissions.filter { $0.range != range }
      guard left.count < role.permissions.count else { throw .permissionNotGranted }
      role.set(left)
      roles[name] = role
      touch(name, fresh)
    case .enable, .disable, .addUser, .setPassword, .removeUser, .grant, .revoke: break
    }
  }

  private mutating func update(
    _ name: String, _ fresh: UInt64, _ change: (inout User) -> Void
  ) throws(RightsFault) {
    let isKnown = users.update(name) { user in
      change(&user)
      user.changed = fresh
      return true
    }
    guard isKnown == true else { throw .noSuchUser }
  }

  /// Whoever has this role has other rights now.
  private mutating func touch(_ role: String, _ fresh: UInt64) {
    users.updateAll { _, user in
      if user.roles.contains(role) { user.changed = fresh }
    }
  }

  /// While users must sign in, somebody must be able to change that.
  private func checkRoot(wasEnabled: Bool) throws(RightsFault) {
    guard isEnabled else { return }
    let root = users[RightsChange.root]
    guard root?.password == nil || root?.roles.contains(RightsChange.root) != true else { return }
    if wasEnabled { throw .rootIsNeeded }
    guard let root else { throw .noRoot }
    throw root.roles.contains(RightsChange.root) ? .rootLacksPassword : .rootLacksRole
  }

  // The bytes that they came in belong to a whole entry of the log.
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
