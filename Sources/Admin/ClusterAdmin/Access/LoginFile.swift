package import AdminSupport
package import KeyValueClient

/// Where `kvctl login` keeps tokens: a line for each cluster, readable by its owner alone.
package enum LoginFile {
  static var path: String? { UserDirectory.path.map { $0 + "/login" } }

  private static func name(_ endpoints: [Endpoint]) -> String {
    endpoints.map { ($0.isSecure ? "https://" : "") + $0.description }.joined(separator: ",")
  }

  private static func lines() -> [(cluster: String, token: String)] {
    (path.flatMap(UserDirectory.read) ?? "").split(separator: "\n").compactMap { line in
      let parts = line.split(separator: " ")
      return parts.count == 2 ? (String(parts[0]), String(parts[1])) : nil
    }
  }

  /// Whether a token stored under a name may be sent to all of these. One that was obtained over
  /// TLS is never sent in the clear.
  static func isGood(_ cluster: String, at endpoints: [Endpoint]) -> Bool {
    let known = cluster.split(separator: ",").compactMap { Endpoint($0) }
    return endpoints.allSatisfy { endpoint in
      known.contains {
        $0.description == endpoint.description && (endpoint.isSecure || !$0.isSecure)
      }
    }
  }

  /// The token that is kept for the cluster at these endpoints.
  package static func token(for endpoints: [Endpoint]) -> String? {
    lines().last { isGood($0.cluster, at: endpoints) }?.token
  }

  /// - Parameter token: nil: none any more.
  package static func keep(_ token: String?, for endpoints: [Endpoint]) throws(CommandFailure) {
    guard let path else {
      throw CommandFailure(
        "HOME is not set: cannot save the login token; set HOME and repeat the command")
    }
    let name = name(endpoints)
    // Logging out removes a token whether or not it was obtained over TLS.
    let secured = endpoints.compactMap { Endpoint("https://\($0)") }
    var kept = lines().filter {
      token == nil ? !isGood($0.cluster, at: secured) : $0.cluster != name
    }
    if let token { kept.append((name, token)) }
    let text = kept.map { "\($0.cluster) \($0.token)\n" }.joined()
    try UserDirectory.make()
    try UserDirectory.write(text, to: path)
  }
}
