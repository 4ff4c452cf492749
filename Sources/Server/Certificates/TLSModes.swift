/// Which connections of a node are encrypted.
package struct TLSModes: Hashable, Sendable {
  package enum EnforcementLevel: String, CaseIterable, Sendable {
    case off
    /// Accepts both plaintext and TLS connections. Used while migrating a running cluster to TLS.
    case both
    case on
  }

  package var clients: EnforcementLevel
  package var members: EnforcementLevel

  package init(clients: EnforcementLevel, members: EnforcementLevel) {
    self.clients = clients
    self.members = members
  }

  package static let off = TLSModes(clients: .off, members: .off)
  package static let both = TLSModes(clients: .both, members: .both)
  package static let on = TLSModes(clients: .on, members: .on)

  var text: String { "clients \(clients.rawValue)\nmembers \(members.rawValue)\n" }

  init?(_ text: some StringProtocol) {
    var modes = TLSModes.off
    for line in text.split(separator: "\n") {
      let fields = line.split(separator: " ")
      guard fields.count == 2, let mode = EnforcementLevel(rawValue: String(fields[1])) else {
        return nil
      }
      switch fields[0] {
      case "clients": modes.clients = mode
      case "members": modes.members = mode
      case _: return nil
      }
    }
    self = modes
  }
}

/// The TLS modes are stored in a file in the certificate directory, and the node's configuration
/// can override them. A node picks up changes to that file within seconds, without a restart.
extension CertificateDirectory {
  private var desiredFile: String { path + "/wanted" }
  private var appliedFile: String { path + "/applied" }

  package func desiredModes() throws(CertificateManagementError) -> TLSModes {
    // Read the modes file before checking for a CA, so that an unreadable directory or a missing CA
    // throws instead of disabling TLS.
    let modes = try modes(in: desiredFile) ?? .off
    guard hasCA || modes == .off else {
      throw CertificateManagementError(
        "\(desiredFile) enables TLS, but \(caFile) is missing: copy it from another node")
    }
    return modes
  }

  package func setDesiredModes(_ modes: TLSModes) throws(CertificateManagementError) {
    try SecretFile.write(modes.text, to: desiredFile, isSecret: false)
  }

  /// The running node's TLS modes, and its number of remaining plaintext peer connections.
  package func appliedModes() throws(CertificateManagementError) -> (modes: TLSModes, plain: Int) {
    guard let text = try SecretFile.read(appliedFile, isSecret: false),
      let separator = text.lastIndex(of: " "),
      let modes = try modes(in: appliedFile, text[..<separator]),
      let plain = Int(text[text.index(after: separator)...])
    else { return (.off, 0) }
    return (modes, plain)
  }

  /// Writes the active TLS modes and the number of plaintext peer connections to a file that kvctl
  /// reads. Does nothing if the node has no CA.
  package func recordApplied(_ modes: TLSModes, plain: Int) throws(CertificateManagementError) {
    let text = "\(modes.text) \(plain)"
    guard hasCA, try SecretFile.read(appliedFile, isSecret: false) != text else { return }
    try SecretFile.write(text, to: appliedFile, isSecret: false)
  }

  private func modes(in file: String) throws(CertificateManagementError) -> TLSModes? {
    guard let text = try SecretFile.read(file, isSecret: false) else { return nil }
    return try modes(in: file, text[...])
  }

  private func modes(
    in file: String, _ text: Substring
  ) throws(CertificateManagementError) -> TLSModes? {
    guard let modes = TLSModes(text) else {
      throw CertificateManagementError("\(file) is corrupt; run kvctl cluster secure to rewrite it")
    }
    return modes
  }
}
