internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

extension AuthTable {
  /// Applies the changes atomically.
  /// - Parameter uniqueID: a number that has never been used before. It becomes the new
  ///   `passwordVersion` or `authVersion` of the affected users.
  /// - Parameter time: the entry's log time, in milliseconds.
  mutating func apply(_ requested: [AuthChange], uniqueID: UInt64, time: UInt64 = 0)
    -> CommandResult.Outcome
  {
    var next = self
    do throws(AuthChangeError) {
      for change in requested { try next.apply(change, uniqueID, time) }
      try next.checkRoot(wasEnabled: isEnabled)
    } catch {
      return .refused(.auth(error))
    }
    // A renewal is no change of users or roles.
    if case .renewToken? = requested.first, requested.count == 1 {} else { next.changes += 1 }
    next.rehash()
    self = next
    return .authChanged
  }

  /// Estimates the cost of `apply` in `EntryApplyBudget` items.
  func work(of requested: [AuthChange]) -> Int {
    var work = requested.count * Limits.authChangeWork
    if !isIncremental {
      work += users.count
      roles.visitAll {
        work += ($1.permissions.count + (members[$0]?.count ?? 0)) / Limits.copiesPerItem
      }
    }
    for change in requested {
      switch change {
      case .removeRole(let role): work += members[role]?.count ?? 0
      case .permit(let role, _), .forbid(let role, _):
        work += (roles[role]?.permissions.count ?? 0) / Limits.copiesPerItem
        if !isIncremental { work += members[role]?.count ?? 0 }
      case .renewToken(let user, _): work += renewedTokens.count(of: user) / Limits.copiesPerItem
      case .enable, .disable, .addUser, .setPassword, .rotatePassword, .removeUser, .grant, .revoke,
        .addRole:
        break
      }
    }
    return work
  }

  private mutating func apply(
    _ change: AuthChange, _ uniqueID: UInt64, _ time: UInt64
  ) throws(AuthChangeError) {
    switch change {
    case .enable: isEnabled = true
    case .disable: isEnabled = false
    case .addUser(let name, let password):
      guard AuthChange.isName(name) else { throw .badName }
      guard users[name] == nil else { throw .userExists }
      guard users.count < Limits.users else { throw .tooMany }
      setUser(name, to: AuthUser(creation: hasLifecycle ? uniqueID : 0))
      try setPassword(of: name, to: password, uniqueID, overlapUntil: nil)
    case .setPassword(let name, let password), .rotatePassword(let name, let password, 0):
      try setPassword(of: name, to: password, uniqueID, overlapUntil: nil)
    case .rotatePassword(let name, let password, let overlap):
      let end = time + min(overlap, .max - time)
      try setPassword(of: name, to: password, uniqueID, overlapUntil: end)
    case .renewToken(let name, let renewal):
      guard users[name] != nil else { throw .noSuchUser }
      renewedTokens.renew(renewal, user: name, logTime: time)
    case .removeUser(let name):
      guard users[name] != nil else { throw .noSuchUser }
      setUser(name, to: nil)
      renewedTokens.remove(name)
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
      setRole(name, to: AuthRole())
    case .removeRole(let name):
      guard name != AuthChange.root || !isEnabled else { throw .rootIsNeeded }
      guard roles[name] != nil else { throw .noSuchRole }
      setRole(name, to: nil)
      try updateMembers(of: name, uniqueID) { $0.roles.removeAll { $0 == name } }
    case .permit(let name, let permission):
      guard var role = roles[name] else { throw .noSuchRole }
      guard !KeySpan(permission.range).isEmpty else { throw .emptyRange }
      _ = role.remove(permission.range)
      guard role.permissions.count < Limits.permissionsPerRole else { throw .tooMany }
      role.insert(Permission(permission.access, on: Self.copy(permission.range)))
      try replaceRole(name, with: role, uniqueID)
    case .forbid(let name, let range):
      guard var role = roles[name] else { throw .noSuchRole }
      guard role.remove(range) else { throw .permissionNotGranted }
      try replaceRole(name, with: role, uniqueID)
    case .enable, .disable, .addUser, .setPassword, .rotatePassword, .renewToken, .removeUser,
      .grant, .revoke:
      break
    }
  }

  private mutating func setPassword(
    of name: String, to password: PasswordRecord?, _ uniqueID: UInt64, overlapUntil end: UInt64?
  ) throws(AuthChangeError) {
    try update(name, uniqueID) { user in
      user.overlap = nil
      if let end, let old = user.password {
        user.overlap = AuthUser.Overlap(password: old, version: user.passwordVersion, end: end)
      }
      user.password = password.map(Self.copy)
      user.passwordVersion = password == nil ? 0 : uniqueID
    }
    if end == nil { renewedTokens.remove(name) }
  }

  private mutating func update(
    _ name: String, _ uniqueID: UInt64, _ change: (inout AuthUser) -> Void
  ) throws(AuthChangeError) {
    guard var user = users[name] else { throw .noSuchUser }
    change(&user)
    user.authVersion = uniqueID
    setUser(name, to: user)
  }

  private mutating func updateMembers(
    of role: String, _ uniqueID: UInt64, _ change: (inout AuthUser) -> Void
  ) throws(AuthChangeError) {
    for name in members[role]?.map({ name, _ in name }) ?? [] { try update(name, uniqueID, change) }
  }

  /// Stores a role whose permissions changed.
  private mutating func replaceRole(
    _ name: String, with role: AuthRole, _ uniqueID: UInt64
  ) throws(AuthChangeError) {
    var role = role
    if isIncremental {
      role.authVersion = uniqueID
    } else {
      try updateMembers(of: name, uniqueID) { _ in }
    }
    setRole(name, to: role)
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
