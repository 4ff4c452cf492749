internal import Glibc

/// The environment variables that kvctl reads. An empty one is an error: it usually comes from
/// another variable that is unset, and its default would be another cluster or another user.
///
/// `QUOIN_KEY` has two meanings. kvctl reads it as the path of the TLS key file, but `kvctl watch`
/// sets it to the name of the changed key when it runs a user's command. That command may itself
/// call kvctl, so the watch also sets `QUOIN_WATCH_KEY` to the changed key and `QUOIN_CERT_KEY` to
/// the TLS key file. If `QUOIN_KEY` equals `QUOIN_WATCH_KEY`, kvctl uses `QUOIN_CERT_KEY` instead.
struct Environment: Sendable {
  static let current = Environment { name in getenv(name).map { String(cString: $0) } }

  let lookUp: @Sendable (String) -> String?

  subscript(name: String) -> String? {
    get throws(CommandFailure) {
      guard let value = lookUp(name) else { return nil }
      guard value.isEmpty else { return value }
      throw CommandFailure("$\(name) is empty; give it a value, or unset it", status: .usage)
    }
  }

  /// The variable that names the client certificate's private key file.
  var keyFileVariable: String {
    let key = lookUp("QUOIN_KEY")
    return key == nil || key == lookUp("QUOIN_WATCH_KEY") ? "QUOIN_CERT_KEY" : "QUOIN_KEY"
  }

  /// The environment overrides for the command that handles a change to `key`.
  func forHandler(of key: String) -> [String: String?] {
    ["QUOIN_KEY": key, "QUOIN_WATCH_KEY": key, "QUOIN_CERT_KEY": lookUp(keyFileVariable)]
  }
}
