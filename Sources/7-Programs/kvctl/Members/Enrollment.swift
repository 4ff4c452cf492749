internal import Certificates
internal import FoundationEssentials
internal import KeyValueClient
internal import PosixStorage

/// A token, turned into what it stands for.
struct Enrollment {
  let node: UInt64
  let since: UInt64
  let authority: Authority

  private static let patience: Duration = .seconds(5)

  /// Makes the new node's directory, with its certificates.
  func write(for file: NodeFile, in path: String) throws(CommandFailure) {
    do { try PosixFileSystem(root: path).makeRoot() } catch {
      throw CommandFailure("cannot make \(path): \(error)")
    }
    try CertificateFolder(in: path).begin(with: authority, for: file, since: since)
  }

  /// Finds out that the node which made the token is who it says, and only then shows it the
  /// secret.
  static func redeem(_ token: JoinToken) async throws -> Enrollment {
    guard var issuer = Endpoint(token.place) else {
      throw CommandFailure("the token names no address: paste it whole", status: .usage)
    }
    issuer.isSecure = true
    let shown: [[UInt8]]
    do { shown = try await ShownCertificates.ask(issuer, within: patience) } catch {
      guard case .notSent(let reason) = error else { throw error }
      throw CommandFailure(
        "\(reason). The node that made the token must run, and be reached from here",
        status: .unavailable)
    }
    guard let authority = token.authority(among: shown) else {
      throw CommandFailure(
        "whoever answers at \(issuer) does not belong to the cluster of this token: somebody may "
          + "be in between, or the token is an old one. It was not sent")
    }
    var configuration = ClientConfiguration(endpoints: [issuer], deadline: patience)
    configuration.encryption = ClientEncryption(authority: authority)
    let given = try await KeyValueClient(configuration).join(secret: token.secretText)
    return Enrollment(
      node: given.node, since: given.since,
      authority: try Authority(certificate: given.certificate, key: given.key))
  }
}
