package import AdminSupport
package import KeyValueClient

/// The file in which `kvctl login` stores tokens: one line per cluster, readable only by its owner.
package enum LoginTokenFile {
  static var path: String? { UserConfigDirectory.path.map { $0 + "/login" } }

  private static func name(_ endpoints: [Endpoint]) -> String {
    endpoints.map { ($0.isSecure ? "https://" : "") + $0.description }.joined(separator: ",")
  }

  private static func lines() throws(CommandFailure) -> [(cluster: String, token: String)] {
    try UserConfigDirectory.lines(of: path).filter { $0.count == 2 }
      .map { (String($0[0]), String($0[1])) }
  }

  /// Whether the token stored for `cluster` may be sent to all `endpoints`. A token obtained over
  /// TLS is never sent in plaintext.
  static func isUsable(_ cluster: String, at endpoints: [Endpoint]) -> Bool {
    let known = cluster.split(separator: ",").compactMap { Endpoint($0) }
    return endpoints.allSatisfy { endpoint in
      known.contains {
        $0.description == endpoint.description && (endpoint.isSecure || !$0.isSecure)
      }
    }
  }

  /// Returns the saved login token for the cluster at `endpoints`, if any.
  package static func token(for endpoints: [Endpoint]) throws(CommandFailure) -> String? {
    try lines().last { isUsable($0.cluster, at: endpoints) }?.token
  }

  /// Stores the token for these endpoints, or removes it if `token` is nil.
  package static func save(_ token: String?, for endpoints: [Endpoint]) throws(CommandFailure) {
    guard let path else {
      throw CommandFailure(
        "HOME is not set: cannot save the login token; set HOME and repeat the command")
    }
    let name = name(endpoints)
    // Logging out removes a token whether or not it was obtained over TLS.
    let secured = endpoints.compactMap { Endpoint("https://\($0)") }
    var kept = try lines().filter {
      token == nil ? !isUsable($0.cluster, at: secured) : $0.cluster != name
    }
    if let token { kept.append((name, token)) }
    let text = kept.map { "\($0.cluster) \($0.token)\n" }.joined()
    try UserConfigDirectory.make()
    try UserConfigDirectory.write(text, to: path)
  }
}
