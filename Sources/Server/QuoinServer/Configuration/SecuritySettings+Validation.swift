import Certificates
import FoundationEssentials
import NodeConfig

// The node refuses to start rather than silently ignore a security setting. Whether a setting
// applies depends on the TLS modes, which come from the data directory unless the configuration
// sets them.
extension SecuritySettings {
  /// Validates the settings and the files that they name, without writing any.
  func check() throws {
    try validate(for: modes(wanted: try options.directory.desiredModes()))
    try options.checkFiles(at: Date())
  }

  /// Throws if a setting would be ignored under these modes.
  func validate(for modes: TLSModes) throws(ConfigurationError) {
    if options.userCA != nil, options.clientAuth == .no {
      throw .conflict(
        .tlsUsers, .tlsAsk,
        "with tls.ask: no, clients are never asked for a certificate; remove one of the two")
    }
    guard modes.clients != .on else { return }
    let state =
      clients == nil
      ? "tls.clients is not set, and the cluster's mode is \(modes.clients.rawValue)"
      : "tls.clients is \(modes.clients.rawValue)"
    if options.clientAuth == .required {
      throw .conflict(
        .tlsAsk, .tlsClients,
        "\(state), so clients without TLS would be served without the required certificate; set "
          + "tls.clients: on, or remove tls.ask")
    }
    guard modes.clients == .off else { return }
    let unused: ConfigurationKey? =
      options.files != nil ? .tlsCertificate : options.userCA != nil ? .tlsUsers : nil
    if let unused {
      throw .conflict(
        unused, .tlsClients,
        "\(state), so \(unused.rawValue) would be ignored; set tls.clients to on or both, or "
          + "remove \(unused.rawValue)")
    }
  }
}
