internal import BinaryCodec
package import ClientProtocol
internal import Determinism

/// Users, roles and permissions, following etcd's model. Changed only through the log, so it is
/// identical on all members at the same index.
package struct AuthTable: Sendable {
  struct User: Sendable {
    var password: PasswordRecord?
    /// Changes whenever the password is set. Zero if the user has no password.
    var passwordVersion: UInt64 = 0
    /// Changes whenever the user's password or roles change. Below feature level 5, it also
    /// changes with the permissions of those roles.
    var authVersion: UInt64 = 0
    /// The user's role names, sorted.
    var roles: [String] = []

    func write(named name: String, to writer: inout ByteWriter) {
      writer.write(text: name)
      writer.write(optional: password) { $1.write(to: &$0) }
      writer.write(passwordVersion)
      writer.write(authVersion)
      writer.write(UInt32(roles.count))
      for role in roles { writer.write(text: role) }
    }
  }

  /// Whether authentication is required.
  package internal(set) var isEnabled = false
  /// A counter incremented by each auth command.
  package internal(set) var changes: UInt64 = 0
  // Other threads always hold copies of the table, so a change must copy only the chunks it edits.
  private(set) var users = ChunkedMap<String, User>()
  private(set) var roles = ChunkedMap<String, AuthRole>()
  /// The users of each role that has any. Derived from `users`.
  private(set) var members = ChunkedMap<String, ChunkedMap<String, Void>>()
  /// Sum of the hashes of all users and roles.
  private var itemHash: UInt64 = 0
  /// Whether `FeatureLevel.boundedWork` is active.
  var isIncremental = false { didSet { rehash() } }
  /// A hash of the whole table. It is cached because it is read more often than the table changes.
  package private(set) var stateHash: UInt64 = 0

  init() { rehash() }

  mutating func rehash() {
    stateHash = StateHash.of(seed: 12) { writer in
      guard isIncremental else { return forEachItem { $0(&writer) } }
      writer.write(isEnabled)
      writer.write(changes)
      writer.write(itemHash)
    }
  }

  /// Adds or replaces a user, or removes it if `user` is nil.
  mutating func setUser(_ name: String, to user: User?) {
    func hash(_ user: User?) -> UInt64 {
      user.map { user in StateHash.of(seed: 13) { user.write(named: name, to: &$0) } } ?? 0
    }
    let old = users[name]
    itemHash &+= hash(user) &- hash(old)
    users[name] = user
    let (before, after) = (old?.roles ?? [], user?.roles ?? [])
    guard before != after else { return }
    func has(_ sorted: [String], _ role: String) -> Bool {
      sorted.dropFirst(sorted.prefixCount { $0 < role }).first == role
    }
    for role in before where !has(after, role) {
      members.update(role) { $0[name] = nil }
      if members[role]?.isEmpty == true { members.remove(role) }
    }
    for role in after where !has(before, role) {
      if members[role] == nil { members[role] = ChunkedMap() }
      members.update(role) { $0[name] = () }
    }
  }

  /// Adds or replaces a role, or removes it if `role` is nil.
  mutating func setRole(_ name: String, to role: AuthRole?) {
    func hash(_ role: AuthRole?) -> UInt64 {
      guard let role else { return 0 }
      return StateHash.of(seed: 14) {
        $0.write(text: name)
        $0.write(role.permissionHash)
        $0.write(role.authVersion)
      }
    }
    itemHash &+= hash(role) &- hash(roles[name])
    roles[name] = role
  }

  /// The data needed to authenticate `user`, or nil if there is no such user.
  package func entry(of user: String) -> Entry? {
    guard let user = users[user] else { return nil }
    let changed = user.roles.reduce(user.authVersion) { max($0, roles[$1]?.authVersion ?? 0) }
    return Entry(password: user.password, number: user.passwordVersion, changed: changed)
  }

  /// A user's stored credentials and their versions.
  package struct Entry: Hashable, Sendable {
    /// Nil if the user can authenticate only with a client certificate.
    package let password: PasswordRecord?
    /// The password version, which changes whenever the password is set. Zero if there is no
    /// password.
    package let number: UInt64
    /// A version that changes with the user's password or permissions, invalidating older tokens.
    package let changed: UInt64
  }

  /// Whether the caller has unrestricted access. This is true for users with the root role, for the
  /// cluster's internal requests, and for anonymous callers while authentication is disabled.
  package func isRoot(_ caller: Caller?) -> Bool {
    switch caller {
    case nil: !isEnabled
    case .cluster: true
    case .user(let name, _): users[name]?.roles.contains(AuthChange.root) ?? false
    }
  }

  /// The users and roles visible to `caller`. Root users and the cluster's internal requests see
  /// everything. Any other user sees only their own account and roles.
  func view(for caller: Caller?) -> AuthView {
    var view = view(for: caller, user: caller?.name, role: nil)
    if view.isWhole {
      view.users = users.map { UserView(name: $0, password: $1.passwordVersion, roles: $1.roles) }
      view.roles = roles.map { RoleView(name: $0, permissions: $1.permissions) }
    } else {
      view.roles = view.users.flatMap(\.roles).compactMap(roleView)
    }
    return view
  }

  /// The part of `view(for:)` that describes one user and one role.
  func view(for caller: Caller?, user: String?, role: String?) -> AuthView {
    let seesAll = !isEnabled || isRoot(caller)
    var view = AuthView(
      isEnabled: isEnabled, changes: changes, isWhole: seesAll, users: [], roles: [])
    if let user, seesAll || user == caller?.name, let found = users[user] {
      view.users = [UserView(name: user, password: found.passwordVersion, roles: found.roles)]
    }
    let ownRoles = caller?.name.flatMap { users[$0]?.roles } ?? []
    if let role, seesAll || ownRoles.contains(role), let found = roleView(role) {
      view.roles = [found]
    }
    return view
  }

  private func roleView(_ name: String) -> RoleView? {
    roles[name].map { RoleView(name: name, permissions: $0.permissions) }
  }
}

extension AuthTable: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.auth
  static let version: UInt8 = 1

  private enum SnapshotItemTag {
    static let header: UInt8 = 0
    static let user: UInt8 = 1
    static let role: UInt8 = 2
  }

  var itemCount: Int { 1 + users.count + roles.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body {
      $0.write(SnapshotItemTag.header)
      $0.write(isEnabled)
      $0.write(changes)
    }
    users.visitAll { name, user in
      body {
        $0.write(SnapshotItemTag.user)
        user.write(named: name, to: &$0)
      }
    }
    roles.visitAll { name, role in
      body {
        $0.write(SnapshotItemTag.role)
        $0.write(text: name)
        $0.write(UInt32(role.permissions.count))
        for permission in role.permissions { permission.write(to: &$0) }
        if role.authVersion != 0 { $0.write(role.authVersion) }
      }
    }
  }

  /// Restores one item of the table from a snapshot. The caller must call `rehash` after the last
  /// item, because rehashing after every item would take quadratic time.
  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let item = try reader.readUInt8()
    switch item {
    case SnapshotItemTag.header:
      isEnabled = try reader.readBool()
      changes = try reader.readUInt64()
    case SnapshotItemTag.user:
      let name = try reader.readText(limit: Limits.authNameBytes)
      var user = User()
      user.password = try reader.readBool() ? try PasswordRecord(from: &reader) : nil
      user.passwordVersion = try reader.readUInt64()
      user.authVersion = try reader.readUInt64()
      for _ in 0..<(try reader.readCount(limit: Limits.rolesPerUser)) {
        user.roles.append(try reader.readText(limit: Limits.authNameBytes))
      }
      guard users[name] == nil, users.count < Limits.users else {
        throw .inconsistent("duplicate user, or too many users")
      }
      setUser(name, to: user)
    case SnapshotItemTag.role:
      let name = try reader.readText(limit: Limits.authNameBytes)
      var role = AuthRole()
      for _ in 0..<(try reader.readCount(limit: Limits.permissionsPerRole)) {
        let permission = try Permission(from: &reader)
        guard !KeySpan(permission.range).isEmpty else {
          throw .inconsistent("a permission's range is empty")
        }
        role.insert(permission)
      }
      if isIncremental, reader.remaining > 0 { role.authVersion = try reader.readUInt64() }
      guard roles[name] == nil, roles.count < Limits.roles else {
        throw .inconsistent("duplicate role, or too many roles")
      }
      setRole(name, to: role)
    default: throw .unknown("auth table item", value: UInt64(item))
    }
  }
}

extension Store {
  /// The users, roles and permissions.
  package var auth: AuthTable { contents.auth }
  /// Whether authentication is enabled.
  public var requiresAuthentication: Bool { contents.auth.isEnabled }
  /// A hash of the auth table, for detecting changes.
  public var authHash: UInt64 { contents.auth.stateHash }
}
