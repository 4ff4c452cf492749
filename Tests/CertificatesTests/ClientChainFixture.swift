import Crypto
import Foundation
import X509

@testable import Certificates

/// A node that trusts an external root CA, and a user whose certificate comes from an intermediate.
final class ClientChainFixture: Sendable {
  enum Link: CaseIterable { case leaf, intermediate, root }

  static let day: TimeInterval = 86_400
  /// In whole seconds, like the dates in a certificate.
  let start = Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.down))
  let data = NSTemporaryDirectory() + "quoin-chains-\(UUID().uuidString)"
  let root: CertificateKeyPair
  let intermediate: CertificateKeyPair
  /// The leaf and the intermediate.
  let user: CertificateKeyPair
  let other: CertificateKeyPair

  /// - Parameters:
  ///   - short: the certificate that expires after one day. The others last for nine.
  ///   - extensions: additional ones for the intermediate.
  init(short: Link? = nil, extensions: [Certificate.Extension] = []) throws {
    let end = { [start] (link: Link) in start + (link == short ? 1 : 9) * Self.day }
    root = try Self.issue("root", until: end(.root))
    other = try Self.issue("other", until: start + 9 * Self.day)
    intermediate = try Self.issue("issuing", by: root, until: end(.intermediate), extensions)
    let leaf = try Self.issue("ann", by: intermediate, until: end(.leaf), isCA: false)
    user = try CertificateKeyPair(chain: leaf.chainText + intermediate.chainText, key: leaf.keyText)
    try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
    try CertificateDirectory(in: data)
      .write(CertificateAuthority(at: start), for: .node(1, since: 0), hosts: [], at: start)
    try trust([root, other])
  }

  deinit { try? FileManager.default.removeItem(atPath: data) }

  func trust(_ authorities: [CertificateKeyPair]) throws {
    try SecretFile.write(
      authorities.map { try $0.chainText }.joined(), to: data + "/users.pem", isSecret: false)
  }

  /// A chain below the root with one certificate for each element, ending with the leaf. The
  /// intermediates expire after one day.
  func makeUser(extensions: [[Certificate.Extension]]) throws -> CertificateKeyPair {
    var (last, chain) = (root, "")
    for (depth, own) in extensions.enumerated() {
      let isCA = depth < extensions.count - 1
      let end = start + (isCA ? 1 : 9) * Self.day
      last = try Self.issue("depth \(depth)", by: last, until: end, isCA: isCA, own)
      chain = try last.chainText + chain
    }
    return try CertificateKeyPair(chain: chain, key: last.keyText)
  }

  func makeNode(clock: @escaping @Sendable () -> Date = { Date() }) throws -> NodeCertificates {
    try NodeCertificates(
      TLSOptions(
        directory: CertificateDirectory(in: data), node: 1, hosts: [], userCA: data + "/users.pem"),
      at: start, clock: clock)
  }

  private static func issue(
    _ name: String, by issuer: CertificateKeyPair? = nil, until end: Date, isCA: Bool = true,
    _ more: [Certificate.Extension] = []
  ) throws -> CertificateKeyPair {
    let key = P256.Signing.PrivateKey()
    let subject = try DistinguishedName { CommonName(name) }
    let basic: BasicConstraints =
      isCA ? .isCertificateAuthority(maxPathLength: nil) : .notCertificateAuthority
    let certificate = try Certificate(
      version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey),
      notValidBefore: Date() - 3600, notValidAfter: end,
      issuer: issuer?.chain[0].subject ?? subject, subject: subject,
      extensions: Certificate.Extensions([Certificate.Extension(basic, critical: true)] + more),
      issuerPrivateKey: .init(issuer?.key ?? key))
    return CertificateKeyPair(chain: [certificate], key: key)
  }
}
