internal import BinaryCodec
package import ClientProtocol
internal import JSONText

extension EtcdGatewayClient {
  package func userNames() async throws(ClientError) -> [String] {
    try await names("users", from: "/v3/auth/user/list", "{}")
  }

  package func roleNames() async throws(ClientError) -> [String] {
    try await names("roles", from: "/v3/auth/role/list", "{}")
  }

  package func roles(ofUser user: String) async throws(ClientError) -> [String] {
    try await names("roles", from: "/v3/auth/user/get", #"{"name":\#(Self.quoted(user))}"#)
  }

  package func permissions(ofRole role: String) async throws(ClientError) -> [Permission] {
    try await query("/v3/auth/role/get", #"{"role":\#(Self.quoted(role))}"#) {
      name, scanner, found throws(JSONError) in
      guard name == "perm" else { return false }
      found = try JSONReplyParser.array(&scanner, of: Self.permission)
      return true
    } into: {
      [Permission]()
    }
  }

  package func addRole(_ role: String, _ permissions: [Permission]) async throws(ClientError) {
    try await write("/v3/auth/role/add", #"{"name":\#(Self.quoted(role))}"#)
    try await updateRole(role, from: [], to: Set(permissions))
  }

  /// Revokes and grants the permissions that differ. Deletes the role if `new` is nil.
  package func updateRole(_ role: String, from old: Set<Permission>, to new: Set<Permission>?)
    async throws(ClientError)
  {
    let name = Self.quoted(role)
    guard let new else { return try await write("/v3/auth/role/delete", #"{"role":\#(name)}"#) }
    for permission in old.subtracting(new) {
      try await write("/v3/auth/role/revoke", #"{"role":\#(name),\#(Self.fields(permission))}"#)
    }
    for permission in new.subtracting(old) {
      let type = #""permType":"\#(permission.access.text.uppercased())""#
      try await write(
        "/v3/auth/role/grant", #"{"name":\#(name),"perm":{\#(type),\#(Self.fields(permission))}}"#)
    }
  }

  private static func fields(_ permission: Permission) -> String {
    let end: Bytes =
      switch permission.range.end {
      case .single: []
      case .before(let end): end
      case .unbounded: [0]
      }
    return #""key":"\#(base64(permission.range.start))","range_end":"\#(base64(end))""#
  }

  /// Revokes these roles from a user, or deletes the user if `roles` is nil.
  package func withdraw(_ roles: Set<String>?, from user: String) async throws(ClientError) {
    let name = #""name":\#(Self.quoted(user))"#
    guard let roles else { return try await write("/v3/auth/user/delete", "{\(name)}") }
    for role in roles {
      try await write("/v3/auth/user/revoke", #"{\#(name),"role":\#(Self.quoted(role))}"#)
    }
  }

  /// - Parameter password: nil for a user who authenticates only by client certificate.
  package func addUser(_ user: String, password: String?, roles: [String]) async throws(ClientError)
  {
    let login = password.map { #""password":\#(Self.quoted($0))"# }
    try await write(
      "/v3/auth/user/add",
      #"{"name":\#(Self.quoted(user)),\#(login ?? #""options":{"no_password":true}"#)}"#)
    for role in roles {
      try await write(
        "/v3/auth/user/grant", #"{"user":\#(Self.quoted(user)),"role":\#(Self.quoted(role))}"#)
    }
  }

  private func names(_ member: String, from path: String, _ body: String) async throws(ClientError)
    -> [String]
  {
    try await query(path, body) { name, scanner, found throws(JSONError) in
      guard name == member else { return false }
      try scanner.beginArray()
      while try scanner.nextElement() { found.append(try scanner.readString()) }
      return true
    } into: {
      [String]()
    }
  }

  private static func permission(_ scanner: inout JSONScanner) throws(JSONError) -> Permission {
    var (type, start, end): (String, Bytes, Bytes) = ("READ", [], [])
    try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "permType": type = try scanner.readString()
      case "key": start = try scanner.readBase64()
      case "range_end": end = try scanner.readBase64()
      default: return false
      }
      return true
    }
    guard let access = Permission.Access(text: type.lowercased()) else {
      throw .expected("a permission type", at: scanner.offset)
    }
    if end.isEmpty { return Permission(access, on: .key(start)) }
    // etcd rejects an empty start. No key is empty, so a zero byte selects the same keys.
    let bound: KeyRange.End = end == [0] ? .unbounded : .before(end)
    return Permission(access, on: KeyRange(start: start.isEmpty ? [0] : start, end: bound))
  }

  private static func quoted(_ text: String) -> String {
    var json = JSONWriter()
    json.value(text)
    return String(decoding: json.bytes, as: UTF8.self)
  }
}
