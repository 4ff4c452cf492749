public import ClientProtocol
internal import JSONText

extension KeyValueClient {
  /// Returns all users if the caller has the `root` role. Otherwise returns only the caller's own
  /// account.
  public func users() async throws(ClientError) -> [UserAccount] { try await usersDocument().0 }

  /// Creates a user. Throws `alreadyExists` if the name is taken.
  ///
  /// - Parameters:
  ///   - name: printable ASCII without a colon.
  ///   - password: nil for a user who authenticates only by client certificate.
  public func addUser(
    _ name: String, password: String?, roles: [String] = []
  ) async throws(ClientError) {
    if password != nil { try configuration.checkSecretsMayBeSent() }
    try await sendPassword(
      HTTPRequest(post: "/v1/users") { json in
        json.member("name", name)
        if let password { json.member("password", password) }
        guard !roles.isEmpty else { return }
        json.name("roles")
        json.beginArray()
        for role in roles { json.value(role) }
        json.endArray()
      })
  }

  /// Deletes a user, which ends the user's open watches.
  public func removeUser(_ name: String) async throws(ClientError) {
    try await send(HTTPRequest(.delete, Self.path(user: name)))
  }

  /// Changes a user's password, which invalidates the user's tokens.
  /// - Parameter overlap: how long the old password and its tokens still work.
  public func setPassword(
    _ password: String, ofUser name: String, overlap: Duration? = nil
  ) async throws(ClientError) {
    try await send(password, to: Self.path(user: name), replacing: nil, overlap: overlap)
  }

  /// Changes the caller's own password, which needs no role.
  public func changePassword(
    from old: String, to password: String, overlap: Duration? = nil
  ) async throws(ClientError) {
    try await send(password, to: "/v1/auth", replacing: old, overlap: overlap)
  }

  private func send(
    _ password: String, to path: String, replacing old: String?, overlap: Duration?
  ) async throws(ClientError) {
    try configuration.checkSecretsMayBeSent()
    try await sendPassword(
      HTTPRequest(post: path + "/password") { json in
        json.member("password", password)
        if let old { json.member("old_password", old) }
        if let overlap { json.member("overlap", "\(overlap.milliseconds)ms") }
      })
  }

  /// Issues a client certificate, which works until it expires or its user is removed. Needs TLS.
  /// - Parameter validity: a year by default.
  public func issueCertificate(
    toUser name: String, validFor validity: Duration? = nil
  ) async throws(ClientError) -> UserCertificate {
    let request = HTTPRequest(post: Self.path(user: name) + "/certificate") { json in
      if let validity { json.member("valid_for", "\(validity.milliseconds)ms") }
    }
    return try await read(request, JSONReplyParser.certificate).0
  }

  /// Grants an existing role, and with it the role's permissions, to a user.
  public func grantRole(_ role: String, toUser name: String) async throws(ClientError) {
    try await send(HTTPRequest(post: Self.path(user: name) + "/grant") { $0.member("role", role) })
  }

  /// Revokes a role from a user. The role itself is not deleted.
  public func revokeRole(_ role: String, fromUser name: String) async throws(ClientError) {
    try await send(HTTPRequest(post: Self.path(user: name) + "/revoke") { $0.member("role", role) })
  }

  /// Returns the users together with the raw JSON response.
  package func usersDocument() async throws(ClientError) -> ([UserAccount], [UInt8]) {
    try await read(HTTPRequest(.get, "/v1/users"), JSONReplyParser.users)
  }

  static func path(user: String) -> String { URLBuilder("/v1/users", name: user).text }
}

/// A user of the cluster.
public struct UserAccount: Hashable, Sendable {
  public let name: String
  /// False for a user who authenticates only by client certificate.
  public let hasPassword: Bool
  public let roles: [String]
  /// When the previous password stops working, in milliseconds since the Unix epoch.
  public let overlapEnd: UInt64?
}
