import Certificates
import NodeConfig

/// Which connections are encrypted, and with what.
struct SecuritySettings: Hashable, Sendable {
  /// Nil: as the cluster's authority in the data directory says.
  let clients: EncryptionModes.Mode?
  let members: EncryptionModes.Mode?
  let wishes: TLSWishes

  /// - Parameter hosts: names and addresses under which the node is reached.
  init(
    _ values: ConfigurationValues, node: UInt64, data: String, hosts: [String]
  ) throws(ConfigurationFault) {
    clients = try Self.word(values, .tlsClients)
    members = try Self.word(values, .tlsMembers)
    var files: TLSWishes.Files?
    if let certificate = values[.tlsCertificate] {
      files = .init(certificate: certificate, key: try values.required(.tlsKey))
    } else if values[.tlsKey] != nil {
      throw .missing(.tlsCertificate)
    }
    wishes = TLSWishes(
      folder: CertificateFolder(in: data), node: node, hosts: hosts, files: files,
      userAuthority: values[.tlsUsers], asking: try Self.word(values, .tlsAsk) ?? .optional)
  }

  /// What this node does, when its directory says that.
  func modes(wanted: EncryptionModes) -> EncryptionModes {
    EncryptionModes(clients: clients ?? wanted.clients, members: members ?? wanted.members)
  }

  private static func word<Word: RawRepresentable & CaseIterable>(
    _ values: ConfigurationValues, _ key: ConfigurationKey
  ) throws(ConfigurationFault) -> Word? where Word.RawValue == String {
    guard let text = values[key] else { return nil }
    guard let word = Word(rawValue: text) else {
      throw .unusable(key, text, Word.allCases.map(\.rawValue).joined(separator: ", "))
    }
    return word
  }
}
