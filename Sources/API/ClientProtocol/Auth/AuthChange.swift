internal import BinaryCodec

/// A change to users, roles or permissions. All changes in one command are applied atomically.
public enum AuthChange: Hashable, Sendable {
  /// Requires all clients to authenticate.
  case enable
  case disable
  /// - Parameter password: Nil for a user that can authenticate only by certificate.
  case addUser(String, password: PasswordRecord?)
  case setPassword(String, PasswordRecord?)
  case removeUser(String)
  case grant(role: String, to: String)
  case revoke(role: String, from: String)
  case addRole(String)
  case removeRole(String)
  /// Grants a permission, replacing any that the role has for exactly the same range.
  case permit(role: String, Permission)
  case forbid(role: String, KeyRange)
  /// Sets a password, and keeps the current one valid for `overlap` milliseconds. Unlike
  /// `setPassword`, a user may do this for their own account.
  case rotatePassword(String, PasswordRecord?, overlap: UInt64)
  /// Postpones the expiry of a user's token.
  case renewToken(String, TokenRenewal)

  /// The name of the superuser role, and of the user that always has it.
  public static let root = "root"

  /// Returns whether `text` is a valid user or role name. Only printable ASCII is allowed, so that
  /// names sort identically in every build. Colons are excluded because they end the user name in
  /// HTTP Basic authentication.
  public static func isName(_ text: String) -> Bool {
    (1...Limits.userName).contains(text.utf8.count)
      && text.utf8.allSatisfy { 0x20...0x7e ~= $0 && $0 != UInt8(ascii: ":") }
      && text.utf8.first != 0x20 && text.utf8.last != 0x20
  }
}

/// A node's record that a token is in use. Times are in milliseconds since the Unix epoch.
public struct TokenRenewal: Hashable, Sendable {
  /// The expiry that the token itself states, which identifies it among its user's tokens.
  package let token: UInt64
  package let expiry: UInt64
  /// The time at the node that saw the token.
  package let usedAt: UInt64

  package init(token: UInt64, expiry: UInt64, usedAt: UInt64) {
    (self.token, self.expiry, self.usedAt) = (token, expiry, usedAt)
  }
}

/// The reason a change to users or roles was rejected.
public enum AuthChangeError: UInt8, Error, CaseIterable, Hashable, Sendable {
  case userExists = 1
  case noSuchUser = 2
  case roleExists = 3
  case noSuchRole = 4
  case roleNotGranted = 5
  case permissionNotGranted = 6
  /// Authentication cannot be enabled without a root user.
  case noRoot = 7
  /// The root user lacks the root role.
  case rootLacksRole = 8
  /// The root user has no password.
  case rootLacksPassword = 9
  /// The change would lock out the root user while authentication is enabled.
  case rootIsNeeded = 10
  case tooMany = 11
  case badName = 12
  case emptyRange = 13
}

extension AuthChange {
  private enum WireTag {
    static let enable: UInt8 = 1
    static let disable: UInt8 = 2
    static let addUser: UInt8 = 3
    static let setPassword: UInt8 = 4
    static let removeUser: UInt8 = 5
    static let grant: UInt8 = 6
    static let revoke: UInt8 = 7
    static let addRole: UInt8 = 8
    static let removeRole: UInt8 = 9
    static let grantPermission: UInt8 = 10
    static let revokePermission: UInt8 = 11
    static let rotatePassword: UInt8 = 12
    static let renewToken: UInt8 = 13
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .enable: writer.write(WireTag.enable)
    case .disable: writer.write(WireTag.disable)
    case .addUser(let user, let password): write(WireTag.addUser, user, password, to: &writer)
    case .setPassword(let user, let password):
      write(WireTag.setPassword, user, password, to: &writer)
    case .removeUser(let user):
      writer.write(WireTag.removeUser)
      writer.write(text: user)
    case .grant(let role, let user): write(WireTag.grant, role, user, to: &writer)
    case .revoke(let role, let user): write(WireTag.revoke, role, user, to: &writer)
    case .addRole(let role):
      writer.write(WireTag.addRole)
      writer.write(text: role)
    case .removeRole(let role):
      writer.write(WireTag.removeRole)
      writer.write(text: role)
    case .permit(let role, let permission):
      writer.write(WireTag.grantPermission)
      writer.write(text: role)
      permission.write(to: &writer)
    case .forbid(let role, let range):
      writer.write(WireTag.revokePermission)
      writer.write(text: role)
      range.write(to: &writer)
    case .rotatePassword(let user, let password, let overlap):
      write(WireTag.rotatePassword, user, password, to: &writer)
      writer.write(overlap)
    case .renewToken(let user, let renewal):
      writer.write(WireTag.renewToken)
      writer.write(text: user)
      for field in [renewal.token, renewal.expiry, renewal.usedAt] { writer.write(field) }
    }
  }

  private func write(
    _ code: UInt8, _ user: String, _ password: PasswordRecord?, to writer: inout ByteWriter
  ) {
    writer.write(code)
    writer.write(text: user)
    writer.write(optional: password) { $1.write(to: &$0) }
  }

  private func write(_ code: UInt8, _ role: String, _ user: String, to writer: inout ByteWriter) {
    writer.write(code)
    writer.write(text: role)
    writer.write(text: user)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    func text() throws(BinaryDecodingError) -> String {
      try reader.readText(limit: Limits.userName)
    }
    func password() throws(BinaryDecodingError) -> PasswordRecord? {
      try reader.readBool() ? try PasswordRecord(from: &reader) : nil
    }
    let code = try reader.readUInt8()
    switch code {
    case WireTag.enable: self = .enable
    case WireTag.disable: self = .disable
    case WireTag.addUser: self = .addUser(try text(), password: try password())
    case WireTag.setPassword: self = .setPassword(try text(), try password())
    case WireTag.removeUser: self = .removeUser(try text())
    case WireTag.grant: self = .grant(role: try text(), to: try text())
    case WireTag.revoke: self = .revoke(role: try text(), from: try text())
    case WireTag.addRole: self = .addRole(try text())
    case WireTag.removeRole: self = .removeRole(try text())
    case WireTag.grantPermission:
      let role = try text()
      self = .permit(role: role, try Permission(from: &reader))
    case WireTag.revokePermission:
      let role = try text()
      self = .forbid(role: role, try KeyRange(from: &reader))
    case WireTag.rotatePassword:
      self = .rotatePassword(try text(), try password(), overlap: try reader.readUInt64())
    case WireTag.renewToken:
      self = try .renewToken(
        text(),
        TokenRenewal(
          token: reader.readUInt64(), expiry: reader.readUInt64(), usedAt: reader.readUInt64()))
    default: throw .unknown("auth change", value: UInt64(code))
    }
  }
}

extension [AuthChange] {
  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for change in self { change.write(to: &writer) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self = []
    for _ in 0..<(try reader.readCount(limit: Limits.authChanges)) {
      append(try AuthChange(from: &reader))
    }
  }
}
