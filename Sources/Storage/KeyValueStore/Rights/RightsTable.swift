internal import BinaryCodec
public import ClientProtocol
internal import Determinism

/// Users, their roles, and what these may do: etcd's model. Changed by the log alone, so at each
/// place in it every member has the same.
public struct RightsTable: Sendable {
  struct User: Sendable {
    var password: PasswordRecord?
    /// Another password has another number; 0: there is none.
    var number: UInt64 = 0
    /// Changes with whatever he may do.
    var changed: UInt64 = 0
    /// Ascending.
    var roles: [String] = []
  }

  struct Role: Sendable {
    private(set) var permissions: [Permission] = []
    private(set) var read = Coverage([])
    private(set) var write = Coverage([])

    mutating func set(_ permissions: [Permission]) {
      self.permissions = permissions
      read = Coverage(permissions.filter(\.access.reads).map(\.range))
      write = Coverage(permissions.filter(\.access.writes).map(\.range))
    }
  }

  /// Whether everybody must say who he is.
  public internal(set) var isEnabled = false
  /// Grows with each change.
  public internal(set) var changes: UInt64 = 0
  var users = SortedMap<String, User>()
  var roles = SortedMap<String, Role>()
  /// Kept, because hashes are asked for more often than this changes.
  public private(set) var stateHash: UInt64 = 0

  init() { rehash() }

  mutating func rehash() {
    var writer = ByteWriter()
    forEachItem { $0(&writer) }
    var hash = StateHash(seed: 12)
    writer.bytes.withUnsafeBytes { hash.combine($0) }
    stateHash = hash.value
  }

  /// What a node needs to know to let a user in; nil when there is none of that name.
  public func entry(of user: String) -> Entry? {
    users[user].map { Entry(password: $0.password, number: $0.number, changed: $0.changed) }
  }

  /// By what a user is recognized.
  public struct Entry: Hashable, Sendable {
    /// Nil: only a certificate lets him in.
    public let password: PasswordRecord?
    /// See `UserView.password`.
    public let number: UInt64
    /// Another number after each change of his rights: tokens end by it.
    public let changed: UInt64
  }

  /// Whether the caller may do everything.
  public func isRoot(_ caller: Caller?) -> Bool {
    switch caller {
    case nil: !isEnabled
    case .cluster: true
    case .user(let name, _): users[name]?.roles.contains(RightsChange.root) ?? false
    }
  }

  /// - Parameter caller: root, and the cluster, see all.
  func view(for caller: Caller?) -> RightsView {
    let name = caller?.name
    let own = name.flatMap { users[$0] }
    let isWhole = !isEnabled || isRoot(caller)
    return RightsView(
      isEnabled: isEnabled, changes: changes, isWhole: isWhole,
      users: users.filter { isWhole || $0.0 == name }.map {
        UserView(name: $0.0, password: $0.1.number, roles: $0.1.roles)
      },
      roles: roles.filter { isWhole || own?.roles.contains($0.0) == true }.map {
        RoleView(name: $0.0, permissions: $0.1.permissions)
      })
  }
}

extension RightsTable: StateTable {
  static let name = TableName.rights
  static let version: UInt8 = 1

  private enum Item {
    static let whole: UInt8 = 0
    static let user: UInt8 = 1
    static let role: UInt8 = 2
  }

  var itemCount: Int { 1 + users.count + roles.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body {
      $0.write(Item.whole)
      $0.write(isEnabled)
      $0.write(changes)
    }
    for (name, user) in users {
      body {
        $0.write(Item.user)
        $0.write(text: name)
        $0.write(optional: user.password) { $1.write(to: &$0) }
        $0.write(user.number)
        $0.write(user.changed)
        $0.write(UInt32(user.roles.count))
        for role in user.roles { $0.write(text: role) }
      }
    }
    for (name, role) in roles {
      body {
        $0.write(Item.role)
        $0.write(text: name)
        $0.write(UInt32(role.permissions.count))
        for permission in role.permissions { permission.write(to: &$0) }
      }
    }
  }

  /// `rehash` must follow the last item. After each one it would make a restart quadratic.
  mutating func restoreItem(from reader: inout ByteReader) throws(DecodingFault) {
    let item = try reader.readUInt8()
    switch item {
    case Item.whole:
      isEnabled = try reader.readBool()
      changes = try reader.readUInt64()
    case Item.user:
      let name = try reader.readText(limit: Limits.rightsNameBytes)
      var user = User()
      user.password = try reader.readBool() ? try PasswordRecord(from: &reader) : nil
      user.number = try reader.readUInt64()
      user.changed = try reader.readUInt64()
      for _ in 0..<(try reader.readCount(limit: Limits.rolesOfUser)) {
        user.roles.append(try reader.readText(limit: Limits.rightsNameBytes))
      }
      guard users[name] == nil, users.count < Limits.users else {
        throw .inconsistent("duplicate user, or too many users")
      }
      users[name] = user
    case Item.role:
      let name = try reader.readText(limit: Limits.rightsNameBytes)
      var permissions: [Permission] = []
      for _ in 0..<(try reader.readCount(limit: Limits.permissionsOfRole)) {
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
  /// Who may do what.
  public var rights: RightsTable { contents.rights }
  /// Whether everybody must say who he is.
  public var asksWhoCalls: Bool { contents.rights.isEnabled }
  /// Changes with everything in the table of rights.
  public var rightsHash: UInt64 { contents.rights.stateHash }
}
