import ClientProtocol
import KeyValueClient
import Testing

extension Cluster {
  /// Sends one request, such as `GET /v1/cluster`, to a node without TLS.
  func http(_ line: String, _ body: String = "", at id: Int = 1, token: String? = nil) throws
    -> RawConnection.Reply
  {
    let connection = try RawConnection(endpoint(id))
    let authorization = token.map { "Authorization: Bearer \($0)\r\n" } ?? ""
    try connection.send(
      "\(line) HTTP/1.1\r\nHost: localhost\r\n\(authorization)"
        + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    return try #require(try connection.reply())
  }

  /// Enables authentication, and adds users who may each read and write `NAME/`.
  /// - Returns: their tokens.
  func addApplications(_ names: [String]) async throws -> [String] {
    for name in names {
      try await client.addRole(name)
      try await client.grantPermission(.readAndWrite, on: .prefix(name + "/"), toRole: name)
      try await client.addUser(name, password: "example", roles: [name])
    }
    try await client.enableAuthentication(rootPassword: "example")
    logIn(Credentials(user: "root", password: "example"))
    var tokens: [String] = []
    for name in names {
      tokens.append(try await client.signIn(user: name, password: "example"))
    }
    try await waitForConvergence()
    return tokens
  }
}
