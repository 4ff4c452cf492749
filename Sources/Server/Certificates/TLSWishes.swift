/// What a node's encrypted connections are made of.
package struct TLSWishes: Hashable, Sendable {
  /// A certificate that the operator looks after.
  package struct Files: Hashable, Sendable {
    package let certificate: String
    package let key: String

    package init(certificate: String, key: String) {
      self.certificate = certificate
      self.key = key
    }
  }

  /// Whether clients are asked who they are.
  package enum Asking: String, CaseIterable, Sendable {
    case no, optional, required
  }

  package let folder: CertificateFolder
  package let node: UInt64
  /// Names and addresses under which the node is reached.
  package let hosts: [String]
  /// What clients are shown; nil: the node's own certificate.
  package let files: Files?
  /// Who signs for users beside the cluster's own authority: a file of certificates.
  package let userAuthority: String?
  package let asking: Asking

  package init(
    folder: CertificateFolder, node: UInt64, hosts: [String], files: Files? = nil,
    userAuthority: String? = nil, asking: Asking = .optional
  ) {
    self.folder = folder
    self.node = node
    self.hosts = hosts
    self.files = files
    self.userAuthority = userAuthority
    self.asking = asking
  }
}
