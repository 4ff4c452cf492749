internal import BinaryCodec

/// The users and roles visible to the caller. Root sees all of them; other users see only
/// themselves and their own roles.
public struct AuthView: Hashable, Sendable {
  /// Whether authentication is required.
  public var isEnabled: Bool
  /// A counter that increases with each change to users or roles.
  public var changes: UInt64
  /// Whether the caller may see all users and roles.
  public var isWhole: Bool
  public var users: [UserView]
  public var roles: [RoleView]

  public init(
    isEnabled: Bool, changes: UInt64, isWhole: Bool, users: [UserView], roles: [RoleView]
  ) {
    self.isEnabled = isEnabled
    self.changes = changes
    self.isWhole = isWhole
    self.users = users
    self.roles = roles
  }
}

/// A user as reported to clients, without the password verifier.
public struct UserView: Hashable, Sendable {
  public let name: String
  /// The password version, which changes whenever the password is set. 0 if the user has no
  /// password.
  public let password: UInt64
  public let roles: [String]
  /// The log time at which the previous password stops working, in milliseconds. It is not encoded,
  /// because nodes do not send views to each other.
  package var overlapEnd: UInt64?

  public init(name: String, password: UInt64, roles: [String]) {
    self.name = name
    self.password = password
    self.roles = roles
  }
}

/// A role and its permissions.
public struct RoleView: Hashable, Sendable {
  public let name: String
  public let permissions: [Permission]

  public init(name: String, permissions: [Permission]) {
    self.name = name
    self.permissions = permissions
  }
}

extension AuthView {
  var encodedSize: Int { 64 + 64 * (users.count + roles.count) }

  func write(to writer: inout ByteWriter) {
    writer.write(isEnabled)
    writer.write(changes)
    writer.write(isWhole)
    writer.write(UInt32(users.count))
    for user in users {
      writer.write(text: user.name)
      writer.write(user.password)
      writer.write(UInt32(user.roles.count))
      for role in user.roles { writer.write(text: role) }
    }
    writer.write(UInt32(roles.count))
    for role in roles {
      writer.write(text: role.name)
      writer.write(UInt32(role.permissions.count))
      for permission in role.permissions { permission.write(to: &writer) }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    isEnabled = try reader.readBool()
    changes = try reader.readUInt64()
    isWhole = try reader.readBool()
    users = []
    for _ in 0..<(try reader.readCount(limit: Limits.users)) {
      let name = try reader.readText(limit: Limits.userName)
      let password = try reader.readUInt64()
      var roles: [String] = []
      for _ in 0..<(try reader.readCount(limit: Limits.rolesPerUser)) {
        roles.append(try reader.readText(limit: Limits.userName))
      }
      users.append(UserView(name: name, password: password, roles: roles))
    }
    roles = []
    for _ in 0..<(try reader.readCount(limit: Limits.roles)) {
      let name = try reader.readText(limit: Limits.userName)
      var permissions: [Permission] = []
      for _ in 0..<(try reader.readCount(limit: Limits.permissionsPerRole)) {
        permissions.append(try Permission(from: &reader))
      }
      roles.append(RoleView(name: name, permissions: permissions))
    }
  }
}
