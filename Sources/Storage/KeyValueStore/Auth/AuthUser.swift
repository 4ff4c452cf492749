internal import BinaryCodec
package import ClientProtocol

/// A user's credentials and roles.
package struct AuthUser: Hashable, Sendable {
  /// A replaced password that still works.
  package struct Overlap: Hashable, Sendable {
    package let password: PasswordRecord
    package let version: UInt64
    /// The log time at which the store drops it, in milliseconds.
    let end: UInt64
  }

  /// Nil if the user can authenticate only with a client certificate.
  package internal(set) var password: PasswordRecord?
  /// Changes whenever the password is set. Zero if the user has no password.
  package internal(set) var passwordVersion: UInt64 = 0
  /// Changes whenever the user's password or roles change. Below feature level 5, it also
  /// changes with the permissions of those roles.
  var authVersion: UInt64 = 0
  /// The user's role names, sorted.
  var roles: [String] = []
  /// Tells this user from earlier ones of the same name. Zero if created below level 7.
  package internal(set) var creation: UInt64 = 0
  package internal(set) var overlap: Overlap?

  func view(named name: String) -> UserView {
    var view = UserView(name: name, password: passwordVersion, roles: roles)
    view.overlapEnd = overlap?.end
    return view
  }

  /// The password that has this version, if it still works.
  package func password(version: UInt64) -> PasswordRecord? {
    version == passwordVersion ? password : overlap?.version == version ? overlap?.password : nil
  }

  /// Whether a caller who authenticated with this version (see `Caller.user`) is still valid.
  package func accepts(version: UInt64) -> Bool {
    version == passwordVersion || version == 0 || version == ~creation
      || version == overlap?.version
  }
}

extension AuthUser {
  func write(named name: String, to writer: inout ByteWriter) {
    writer.write(text: name)
    writer.write(optional: password) { $1.write(to: &$0) }
    writer.write(passwordVersion)
    writer.write(authVersion)
    writer.write(UInt32(roles.count))
    for role in roles { writer.write(text: role) }
    // Levels below 7 have neither field, and their encoding is frozen.
    guard creation != 0 || overlap != nil else { return }
    writer.write(creation)
    writer.write(optional: overlap) {
      $1.password.write(to: &$0)
      $0.write($1.version)
      $0.write($1.end)
    }
  }

  /// Reads what `write` has put after the name.
  init(from reader: inout ByteReader, hasLifecycle: Bool) throws(BinaryDecodingError) {
    password = try reader.readBool() ? try PasswordRecord(from: &reader) : nil
    passwordVersion = try reader.readUInt64()
    authVersion = try reader.readUInt64()
    for _ in 0..<(try reader.readCount(limit: Limits.rolesPerUser)) {
      roles.append(try reader.readText(limit: Limits.authNameBytes))
    }
    guard hasLifecycle, reader.remaining > 0 else { return }
    creation = try reader.readUInt64()
    guard try reader.readBool() else { return }
    overlap = try Overlap(
      password: PasswordRecord(from: &reader), version: reader.readUInt64(),
      end: reader.readUInt64())
  }
}
