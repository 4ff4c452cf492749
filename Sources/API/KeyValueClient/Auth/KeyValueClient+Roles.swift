internal import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// All roles if the caller has the role `root`, otherwise only the caller's.
  public func roles() async throws(ClientError) -> [RoleView] { try await rolesDocument().0 }

  /// Creates a role without permissions. Throws `alreadyExists` if the name is taken.
  ///
  /// - Parameter name: printable ASCII without a colon.
  public func addRole(_ name: String) async throws(ClientError) {
    try await send(HTTPRequest(post: "/v1/roles") { $0.member("name", name) })
  }

  /// Deletes a role, and revokes it from all users.
  public func removeRole(_ name: String) async throws(ClientError) {
    try await send(HTTPRequest(.delete, Self.path(role: name)))
  }

  /// Gives a role a permission, replacing the one it has on exactly the same range.
  public func grantPermission(
    _ access: Permission.Access, on range: KeyRange, toRole name: String
  ) async throws(ClientError) {
    // Feature level 7 needs `all` instead of an empty prefix, but older nodes may not know `all`.
    var isAll = range == .all
    if isAll { isAll = try await status().level >= .explicitAllKeysFlag }
    try await send(
      HTTPRequest(post: Self.path(role: name) + "/permit") { json in
        json.member("access", access.text)
        if isAll { json.member("all", true) } else { json.members(ofPermitted: range) }
      })
  }

  /// Removes the permission that a role has on exactly this range.
  public func revokePermission(on range: KeyRange, fromRole name: String) async throws(ClientError)
  {
    try await send(
      HTTPRequest(post: Self.path(role: name) + "/forbid") { $0.members(ofPermitted: range) })
  }

  /// Returns the roles together with the raw JSON response.
  package func rolesDocument() async throws(ClientError) -> ([RoleView], [UInt8]) {
    try await read(HTTPRequest(.get, "/v1/roles"), JSONReplyParser.roles)
  }

  private static func path(role: String) -> String { URLBuilder("/v1/roles", name: role).text }
}

extension Permission.Access {
  /// The access mode as written in the API and on the command line.
  package var text: String {
    switch self {
    case .read: "read"
    case .write: "write"
    case .readAndWrite: "readwrite"
    }
  }

  package init?(text: String) {
    guard let access = Self.allCases.first(where: { $0.text == text }) else { return nil }
    self = access
  }
}

extension JSONWriter {
  fileprivate mutating func members(ofPermitted range: KeyRange) {
    switch range.end {
    case .single: member("key", data: range.start)
    case _ where range == .prefix(range.start): member("prefix", data: range.start)
    case .unbounded: member("start", data: range.start)
    case .before(let end):
      if !range.start.isEmpty { member("start", data: range.start) }
      member("end", data: end)
    }
  }
}
