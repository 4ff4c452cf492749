package import AdminSupport
package import Certificates
internal import FoundationEssentials
internal import Glibc

/// A directory that contains the cluster's CA and the root user's initial password. In a
/// containerized cluster, every replica mounts it. The CA's files are named as in a Kubernetes TLS
/// secret.
package struct ClusterSecretDirectory: Hashable, Sendable {
  package let directory: String

  package init(_ directory: String) { self.directory = directory }

  package var certificateFile: String { directory + "/tls.crt" }
  private var keyFile: String { directory + "/tls.key" }
  package var passwordFile: String { directory + "/" + RootPassword.name }

  /// Loads the CA. Throws if its files are invalid or it cannot currently issue certificates.
  package func loadCA() throws(CommandFailure) -> CertificateAuthority {
    let certificate = try read(certificateFile, isSecret: false)
    let key = try read(keyFile, isSecret: true)
    let ca: CertificateAuthority
    do { ca = try CertificateAuthority(certificate: certificate, key: key) } catch {
      throw CommandFailure("\(certificateFile) and tls.key: \(error)")
    }
    do { try ca.checkCanIssue(at: Date()) } catch {
      throw CommandFailure(
        "\(certificateFile) cannot be the cluster's CA: \(error); kvctl cluster secret creates one")
    }
    return ca
  }

  /// Returns the first line of the password file.
  package func rootPassword() throws(CommandFailure) -> String {
    // Only SecretFile checks the file's type and mode.
    _ = try read(passwordFile, isSecret: true)
    return try PasswordInput.read(file: passwordFile)
  }

  /// The name and text of each file, after validating them.
  package func contents() throws(CommandFailure) -> [(name: String, text: String)] {
    _ = try loadCA()
    let password = (name: RootPassword.name, text: try rootPassword() + "\n")
    let authority = try [certificateFile, keyFile].map { file throws(CommandFailure) in
      (name: String(file.dropFirst(directory.count + 1)), text: try read(file, isSecret: false))
    }
    return authority + [password]
  }

  /// Creates any missing files, and validates the result.
  /// - Returns: whether anything was missing.
  package func create() throws(CommandFailure) -> Bool {
    let lacksCA = access(certificateFile, F_OK) != 0
    let lacksPassword = access(passwordFile, F_OK) != 0
    let new = try CertificateAuthority.generate()
    do throws(CertificateManagementError) {
      try SecretFile.makeDirectory(directory)
      if lacksCA {
        // Write the certificate last, because its presence implies that the key exists.
        try SecretFile.write(new.keyText, to: keyFile, isSecret: true)
        try SecretFile.write(CACertificate(new).text, to: certificateFile, isSecret: false)
      }
      if lacksPassword {
        try SecretFile.write(RootPassword.generate() + "\n", to: passwordFile, isSecret: true)
      }
    } catch {
      throw CommandFailure("\(error)")
    }
    _ = (try loadCA(), try rootPassword())
    return lacksCA || lacksPassword
  }

  private func read(_ file: String, isSecret: Bool) throws(CommandFailure) -> String {
    let text: String?
    do { text = try SecretFile.read(file, isSecret: isSecret) } catch {
      throw CommandFailure("\(error)")
    }
    guard let text else {
      throw CommandFailure(
        "\(file) does not exist; create it with kvctl cluster secret \(directory)")
    }
    return text
  }
}
