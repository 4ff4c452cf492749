internal import BinaryCodec
package import ClientProtocol
internal import Determinism

/// Users, roles and permissions, following etcd's model. Changed only through the log, so it is
/// identical on all members at the same index.
package struct AuthTable: Sendable {
  /// Whether authentication is required.
  package internal(set) var isEnabled = false
  /// A counter incremented by each auth command.
  package internal(set) var changes: UInt64 = 0
  // Other threads always hold copies of the table, so a change must copy only the chunks it edits.
  private(set) var users = ChunkedMap<String, AuthUser>()
  private(set) var roles = ChunkedMap<String, AuthRole>()
  /// The users of each role that has any. Derived from `users`.
  private(set) var members = ChunkedMap<String, ChunkedMap<String, Void>>()
  /// Sum of the hashes of all users and roles.
  private var itemHash: UInt64 = 0
  /// Whether `FeatureLevel.boundedWork` is active.
  var isIncremental = false { didSet { rehash() } }
  /// Whether `FeatureLevel.credentialLifecycle` is active.
  package internal(set) var hasLifecycle = false
  var renewedTokens = RenewedTokens()
  /// A log time before which no password overlap ends, in milliseconds. Derived from `users`.
  private(set) var nextOverlapEnd = UInt64.max
  /// A hash of the users and roles. It is cached because it is read more often than they change.
  private(set) var permissionHash: UInt64 = 0
  package var stateHash: UInt64 { permissionHash &+ renewedTokens.hash }

  init() { rehash() }

  mutating func rehash() {
    permissionHash = StateHash.of(seed: 12) { writer in
      guard isIncremental else { return forEachItem { $0(&writer) } }
      writer.write(isEnabled)
      writer.write(changes)
      writer.write(itemHash)
    }
  }

  /// Adds or replaces a user, or removes it if `user` is nil.
  mutating func setUser(_ name: String, to user: AuthUser?) {
    func hash(_ user: AuthUser?) -> UInt64 {
      user.map { user in StateHash.of(seed: 13) { user.write(named: name, to: &$0) } } ?? 0
    }
    let old = users[name]
    itemHash &+= hash(user) &- hash(old)
    users[name] = user
    if let end = user?.overlap?.end { nextOverlapEnd = min(nextOverlapEnd, end) }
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

  /// Drops the old passwords whose overlap has ended at this log time.
  mutating func endOverlaps(at time: UInt64) {
    nextOverlapEnd = .max
    for (name, var user) in users.map({ ($0, $1) }) {
      guard let end = user.overlap?.end else { continue }
      if end <= time { user.overlap = nil }
      setUser(name, to: user)
    }
    rehash()
  }

  package func user(named name: String) -> AuthUser? { users[name] }

  /// A version that changes with the user's password or permissions. Nodes of 0.4.0 accept only
  /// tokens that carry it.
  package func permissionsVersion(of user: AuthUser) -> UInt64 {
    user.roles.reduce(user.authVersion) { max($0, roles[$1]?.authVersion ?? 0) }
  }

  /// When a renewable token expires, given the expiry that it states.
  package func expiry(ofToken stated: UInt64, user: String) -> UInt64 {
    max(stated, renewedTokens.expiry(of: stated, user: user) ?? 0)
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
      view.users = users.map { $1.view(named: $0) }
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
      view.users = [found.view(named: user)]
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
    static let renewedTokens: UInt8 = 3
  }

  var itemCount: Int { 1 + users.count + roles.count + renewedTokens.userCount }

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
    renewedTokens.forEachItem(tag: SnapshotItemTag.renewedTokens, body)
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
      let user = try AuthUser(from: &reader, hasLifecycle: hasLifecycle)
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
    case SnapshotItemTag.renewedTokens where hasLifecycle:
      try renewedTokens.restoreItem(from: &reader)
    default: throw .unknown("auth table item", value: UInt64(item))
    }
  }
}

extension Store {
  /// The users, roles and permissions.
  package var auth: AuthTable { contents.auth }
  /// Whether authentication is enabled.
  public var requiresAuthentication: Bool { contents.auth.isEnabled }
  /// A hash of the users and roles, for detecting changes.
  public var authHash: UInt64 { contents.auth.permissionHash }
  /// Like `authHash`, but it also changes when a token is renewed.
  package var authTableHash: UInt64 { contents.auth.stateHash }
}
