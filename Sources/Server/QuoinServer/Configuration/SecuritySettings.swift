import Certificates
import NodeConfig

/// The node's TLS modes and certificate options.
struct SecuritySettings: Hashable, Sendable {
  /// The TLS mode for client connections, or nil to use the mode stored in the data directory.
  let clients: TLSModes.EnforcementLevel?
  let members: TLSModes.EnforcementLevel?
  let options: TLSOptions

  /// - Parameter hosts: names and addresses under which the node is reached.
  init(
    _ values: ConfigurationValues, node: UInt64, data: String, hosts: [String]
  ) throws(ConfigurationError) {
    clients = try Self.parse(values, .tlsClients)
    members = try Self.parse(values, .tlsMembers)
    var files: TLSOptions.CertificateFiles?
    if let certificate = values[.tlsCertificate] {
      files = .init(certificate: certificate, key: try values.required(.tlsKey))
    } else if values[.tlsKey] != nil {
      throw .missing(.tlsCertificate)
    }
    options = TLSOptions(
      directory: CertificateDirectory(in: data), node: node, hosts: hosts, files: files,
      userCA: values[.tlsUsers], clientAuth: try Self.parse(values, .tlsAsk) ?? .optional)
  }

  /// The effective TLS modes: configured values override those stored in the data directory.
  func modes(wanted: TLSModes) -> TLSModes {
    TLSModes(clients: clients ?? wanted.clients, members: members ?? wanted.members)
  }

  private static func parse<Word: RawRepresentable & CaseIterable>(
    _ values: ConfigurationValues, _ key: ConfigurationKey
  ) throws(ConfigurationError) -> Word? where Word.RawValue == String {
    guard let text = values[key] else { return nil }
    guard let choice = Word(rawValue: text) else {
      throw .invalidValue(key, text, Word.allCases.map(\.rawValue).joined(separator: ", "))
    }
    return choice
  }
}
