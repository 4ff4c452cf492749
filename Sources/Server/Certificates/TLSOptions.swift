/// The certificate sources and client authentication mode of a node.
package struct TLSOptions: Hashable, Sendable {
  /// The paths of an operator-managed certificate and key.
  package struct CertificateFiles: Hashable, Sendable {
    package let certificate: String
    package let key: String

    package init(certificate: String, key: String) {
      self.certificate = certificate
      self.key = key
    }
  }

  /// Whether the server requests a client certificate.
  package enum ClientAuthMode: String, CaseIterable, Sendable {
    case no, optional, required
  }

  package let directory: CertificateDirectory
  package let node: UInt64
  /// Names and addresses under which the node is reached.
  package let hosts: [String]
  /// The certificate presented to clients. Nil uses the node's own.
  package let files: CertificateFiles?
  /// The path of a file with additional CAs for client certificates.
  package let userCA: String?
  package let clientAuth: ClientAuthMode

  package init(
    directory: CertificateDirectory, node: UInt64, hosts: [String], files: CertificateFiles? = nil,
    userCA: String? = nil, clientAuth: ClientAuthMode = .optional
  ) {
    self.directory = directory
    self.node = node
    self.hosts = hosts
    self.files = files
    self.userCA = userCA
    self.clientAuth = clientAuth
  }
}
