internal import BinaryCodec
public import ClientProtocol
internal import Determinism

/// Users, roles and permissions, following etcd's model. Changed only through the log, so it is
/// identical on all members at the same index.
public struct AuthTable: Sendable {
  struct User: Sendable {
    var password: PasswordRecord?
    /// Changes whenever the password is set. Zero if the user has no password.
    var passwordVersion: UInt64 = 0
    /// Changes whenever the user's password, roles or permissions change.
    var authVersion: UInt64 = 0
    /// The user's role names, sorted.
    var roles: [String] = []
  }

  struct Role: Sendable {
    private(set) var permissions: [Permission] = []
    private(set) var read = KeyRangeSet([])
    private(set) var write = KeyRangeSet([])

    mutating func set(_ permissions: [Permission]) {
      self.permissions = permissions
      read = KeyRangeSet(permissions.filter(\.access.reads).map(\.range))
      write = KeyRangeSet(permissions.filter(\.access.writes).map(\.range))
    }
  }

  /// Whether authentication is required.
  public internal(set) var isEnabled = false
  /// A counter incremented by each auth command.
  public internal(set) var changes: UInt64 = 0
  var users = SortedMap<String, User>()
  var roles = SortedMap<String, Role>()
  /// A hash of the whole table. It is cached because it is read more often than the table changes.
  public private(set) var stateHash: UInt64 = 0

  init() { rehash() }

  mutating func rehash() {
    var writer = ByteWriter()
    forEachItem { $0(&writer) }
    var hash = StateHash(seed: 12)
    writer.bytes.withUnsafeBytes { hash.combine($0) }
    stateHash = hash.value
  }

  /// The data needed to authenticate `user`, or nil if there is no such user.
  public func entry(of user: String) -> Entry? {
    users[user].map {
      Entry(password: $0.password, number: $0.passwordVersion, changed: $0.authVersion)
    }
  }

  /// A user's stored credentials and their versions.
  public struct Entry: Hashable, Sendable {
    /// Nil if the user can authenticate only with a client certificate.
    public let password: PasswordRecord?
    /// The password version, which changes whenever the password is set. Zero if there is no
    /// password.
    public let number: UInt64
    /// A version that changes with the user's password or permissions, invalidating older tokens.
    public let changed: UInt64
  }

  /// Whether the caller has unrestricted access. This is true for users with the root role, for the
  /// cluster's internal requests, and for anonymous callers while authentication is disabled.
  public func isRoot(_ caller: Caller?) -> Bool {
    switch caller {
    case nil: !isEnabled
    case .cluster: true
    case .user(let name, _): users[name]?.roles.contains(AuthChange.root) ?? false
    }
  }

  /// The users and roles visible to `caller`. Root users and the cluster's internal requests see
  /// everything. Any other user sees only their own account and roles.
  func view(for caller: Caller?) -> AuthView {
    let name = caller?.name
    let own = name.flatMap { users[$0] }
    let seesAll = !isEnabled || isRoot(caller)
    return AuthView(
      isEnabled: isEnabled, changes: changes, isWhole: seesAll,
      users: users.filter { seesAll || $0.0 == name }.map {
        UserView(name: $0.0, password: $0.1.passwordVersion, roles: $0.1.roles)
      },
      roles: roles.filter { seesAll || own?.roles.contains($0.0) == true }.map {
        RoleView(name: $0.0, permissions: $0.1.permissions)
      })
  }
}

extension AuthTable: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.rights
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
    for (name, user) in users {
      body {
        $0.write(SnapshotItemTag.user)
        $0.write(text: name)
        $0.write(optional: user.password) { $1.write(to: &$0) }
        $0.write(user.passwordVersion)
        $0.write(user.authVersion)
        $0.write(UInt32(user.roles.count))
        for role in user.roles { $0.write(text: role) }
      }
    }
    for (name, role) in roles {
      body {
        $0.write(SnapshotItemTag.role)
        $0.write(text: name)
        $0.write(UInt32(role.permissions.count))
        for permission in role.permissions { permission.write(to: &$0) }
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
      users[name] = user
    case SnapshotItemTag.role:
      let name = try reader.readText(limit: Limits.authNameBytes)
      var permissions: [Permission] = []
      for _ in 0..<(try reader.readCount(limit: Limits.permissionsPerRole)) {
        permissions.append(try Permission(from: &reader))
      }
      guard roles[name] == nil, roles.count < Limits.roles else {
        throw .inconsistent("duplicate role, or too many roles")
      }
      var role = Role()
      role.set(permissions)
      roles[name] = role
    default: throw .unknown("auth table item", value: UInt64(item))
    }
  }
}

extension Store {
  /// The users, roles and permissions.
  public var rights: AuthTable { contents.auth }
  /// Whether authentication is enabled.
  public var asksWhoCalls: Bool { contents.auth.isEnabled }
  /// A hash of the auth table, for detecting changes.
  public var rightsHash: UInt64 { contents.auth.stateHash }
}
