internal import Glibc

/// The environment variables that kvctl reads. An empty one counts as unset.
///
/// `QUOIN_KEY` has two meanings: the TLS key file for kvctl, and the changed key for the command of
/// `kvctl watch`. So that this command can call kvctl, the watch repeats the changed key in
/// `QUOIN_WATCH_KEY`, and passes its own key file on as `QUOIN_CERT_KEY`.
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
