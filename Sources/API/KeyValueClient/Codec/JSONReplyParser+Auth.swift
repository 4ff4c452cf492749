internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

extension JSONReplyParser {
  static func token(_ scanner: inout JSONScanner) throws(JSONError) -> String {
    try member("token", &scanner) { scanner throws(JSONError) in try scanner.readString() }
  }

  static func authenticationStatus(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> AuthenticationStatus {
    var (isEnabled, user) = (Bool?.none, String?.none)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "enabled": isEnabled = try scanner.readBool()
      case "user": user = try optionalText(&scanner)
      default: return false
      }
      return true
    }
    return AuthenticationStatus(isEnabled: try required(isEnabled, "enabled"), user: user)
  }

  static func certificate(_ scanner: inout JSONScanner) throws(JSONError) -> UserCertificate {
    var (certificate, key, expiry) = (String?.none, String?.none, UInt64?.none)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "certificate": certificate = try scanner.readString()
      case "key": key = try scanner.readString()
      case "end_ms": expiry = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return try UserCertificate(
      certificate: required(certificate, "certificate"), key: required(key, "key"),
      expiry: required(expiry, "end_ms"))
  }

  static func users(_ scanner: inout JSONScanner) throws(JSONError) -> [UserAccount] {
    try member("users", &scanner) { scanner throws(JSONError) in try array(&scanner, of: user) }
  }

  static func roles(_ scanner: inout JSONScanner) throws(JSONError) -> [RoleView] {
    try member("roles", &scanner) { scanner throws(JSONError) in try array(&scanner, of: role) }
  }

  private static func user(_ scanner: inout JSONScanner) throws(JSONError) -> UserAccount {
    var (user, hasPassword, roles) = (String?.none, false, [String]())
    var overlapEnd: UInt64?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "name": user = try scanner.readString()
      case "password": hasPassword = try scanner.readBool()
      case "overlap_end_ms": overlapEnd = try scanner.readUInt64()
      case "roles":
        roles = try array(&scanner) { scanner throws(JSONError) in try scanner.readString() }
      default: return false
      }
      return true
    }
    return UserAccount(
      name: try required(user, "name"), hasPassword: hasPassword, roles: roles,
      overlapEnd: overlapEnd)
  }

  private static func role(_ scanner: inout JSONScanner) throws(JSONError) -> RoleView {
    var (role, permissions) = (String?.none, [Permission]())
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "name": role = try scanner.readString()
      case "permissions": permissions = try array(&scanner, of: permission)
      default: return false
      }
      return true
    }
    return RoleView(name: try required(role, "name"), permissions: permissions)
  }

  /// Parses one permission. Throws on an unknown access mode, because guessing or omitting it would
  /// misreport the role's permissions.
  private static func permission(_ scanner: inout JSONScanner) throws(JSONError) -> Permission {
    var (access, range, end) = (Permission.Access?.none, KeyRange?.none, Bytes?.none)
    try members(&scanner) { name, scanner throws(JSONError) in
      func bytes() throws(JSONError) -> Bytes {
        try name.hasSuffix("_b64") ? scanner.readBase64() : scanner.readBytes()
      }
      switch name {
      case "access": access = Permission.Access(text: try scanner.readString())
      case "key", "key_b64": range = .key(try bytes())
      case "prefix", "prefix_b64": range = .prefix(try bytes())
      case "start", "start_b64": range = KeyRange(start: try bytes(), end: .unbounded)
      case "end", "end_b64": end = try bytes()
      default: return false
      }
      return true
    }
    if let end { range = KeyRange(start: range?.start ?? [], end: .before(end)) }
    return Permission(try required(access, "access"), on: try required(range, "key"))
  }
}
