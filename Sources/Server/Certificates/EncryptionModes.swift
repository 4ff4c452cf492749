/// Which connections of a node are encrypted.
package struct EncryptionModes: Hashable, Sendable {
  /// Of one kind of connection.
  package enum Mode: String, CaseIterable, Sendable {
    case off
    /// Plain and encrypted connections are served: while a cluster that runs changes over.
    case both
    case on
  }

  package var clients: Mode
  package var members: Mode

  package init(clients: Mode, members: Mode) {
    self.clients = clients
    self.members = members
  }

  package static let off = EncryptionModes(clients: .off, members: .off)
  package static let both = EncryptionModes(clients: .both, members: .both)
  package static let on = EncryptionModes(clients: .on, members: .on)

  var text: String { "clients \(clients.rawValue)\nmembers \(members.rawValue)\n" }

  init?(_ text: some StringProtocol) {
    var modes = EncryptionModes.off
    for line in text.split(separator: "\n") {
      let words = line.split(separator: " ")
      guard words.count == 2, let mode = Mode(rawValue: String(words[1])) else { return nil }
      switch words[0] {
      case "clients": modes.clients = mode
      case "members": modes.members = mode
      case _: return nil
      }
    }
    self = modes
  }
}

/// The cluster's authority says what its nodes do, unless their configuration does. A node follows
/// within seconds, so that a cluster changes over without a restart.
extension CertificateFolder {
  private var wantedFile: String { path + "/wanted" }
  private var appliedFile: String { path + "/applied" }

  /// What the node is to do.
  package func wanted() throws(CertificateFault) -> EncryptionModes {
    // Read first: an unreadable folder, or one without its CA, must not pass for a plain node's.
    let modes = try modes(in: wantedFile) ?? .off
    guard isMade || modes == .off else {
      throw CertificateFault(
        "\(wantedFile) enables TLS, but \(authorityFile) is missing: copy it from another node")
    }
    return modes
  }

  /// Tells the node what to do.
  package func want(_ modes: EncryptionModes) throws(CertificateFault) {
    try SecretFile.write(modes.text, to: wantedFile, isSecret: false)
  }

  /// What the node that runs on the data does, and how many of its connections with members anybody
  /// can read still.
  package func applied() throws(CertificateFault) -> (modes: EncryptionModes, plain: Int) {
    guard let text = try SecretFile.read(appliedFile, isSecret: false),
      let end = text.lastIndex(of: " "), let modes = try modes(in: appliedFile, text[..<end]),
      let plain = Int(text[text.index(after: end)...])
    else { return (.off, 0) }
    return (modes, plain)
  }

  /// Says so to programs on this machine; a node without an authority needs no such file.
  package func apply(_ modes: EncryptionModes, plain: Int) throws(CertificateFault) {
    let text = "\(modes.text) \(plain)"
    guard isMade, try SecretFile.read(appliedFile, isSecret: false) != text else { return }
    try SecretFile.write(text, to: appliedFile, isSecret: false)
  }

  private func modes(in file: String) throws(CertificateFault) -> EncryptionModes? {
    guard let text = try SecretFile.read(file, isSecret: false) else { return nil }
    return try modes(in: file, text[...])
  }

  private func modes(
    in file: String, _ text: Substring
  ) throws(CertificateFault) -> EncryptionModes? {
    guard let modes = EncryptionModes(text) else {
      throw CertificateFault("\(file) is corrupt; run kvctl cluster secure to rewrite it")
    }
    return modes
  }
}
