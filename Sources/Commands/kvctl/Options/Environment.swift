internal import Glibc

/// The environment variables that kvctl reads. An empty variable counts as unset.
///
/// `QUOIN_KEY` has two meanings. kvctl reads it as the path of the TLS key file, but `kvctl watch`
/// sets it to the name of the changed key when it runs a user's command. That command may itself
/// call kvctl, so the watch also sets `QUOIN_WATCH_KEY` to the changed key and `QUOIN_CERT_KEY` to
/// the TLS key file. If `QUOIN_KEY` equals `QUOIN_WATCH_KEY`, kvctl uses `QUOIN_CERT_KEY` instead.
struct Environment: Sendable {
  static let current = Environment { name in getenv(name).map { String(cString: $0) } }

  let lookUp: @Sendable (String) -> String?

  subscript(name: String) -> String? { lookUp(name).flatMap { $0.isEmpty ? nil : $0 } }

  /// The path of the client certificate's private key file.
  var keyFile: String? {
    guard let key = self["QUOIN_KEY"], key != self["QUOIN_WATCH_KEY"] else {
      return self["QUOIN_CERT_KEY"]
    }
    return key
  }

  /// The environment overrides for the command that handles a change to `key`.
  func forHandler(of key: String) -> [String: String?] {
    ["QUOIN_KEY": key, "QUOIN_WATCH_KEY": key, "QUOIN_CERT_KEY": keyFile]
  }
}
