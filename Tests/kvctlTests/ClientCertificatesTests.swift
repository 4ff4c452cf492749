import Foundation
import KeyValueClient
import Testing

@testable import Certificates
@testable import ClusterAdmin
@testable import kvctl

@Suite("kvctl's certificates")
struct ClientCertificatesTests {
  private let now = Date()

  private func issue() throws -> (certificate: String, key: String) {
    let issued = try CertificateAuthority(at: now).issue(to: .user("ann"), at: now)
    return (try issued.chainText, issued.keyText)
  }

  @Test("its own certificate does not depend on the clock, and is renewed for another CA")
  func renewal() throws {
    let data = NSTemporaryDirectory() + "kvctl-test-" + UUID().uuidString
    try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(atPath: data) }
    let directory = CertificateDirectory(in: data)
    let ca = try CertificateAuthority(at: now)
    try directory.write(ca, for: .node(1, since: 0), hosts: [], at: now)
    let certificates = try ClientCertificates(of: directory)
    let first = certificates.current()
    let pair = try CertificateKeyPair(chain: #require(first.certificate), key: #require(first.key))
    #expect(pair.expiry == ca.expiry && certificates.current() == first)
    try directory.write(CertificateAuthority(at: now), for: .node(1, since: 0), hosts: [], at: now)
    #expect(certificates.current().certificate != first.certificate)
  }

  @Test("replaced files are used once certificate and key match again")
  func rotation() throws {
    let (old, new) = (try issue(), try issue())
    let (certificate, key) = (try TemporaryFile(old.certificate), try TemporaryFile(old.key))
    let certificates = try ClientCertificates(
      ca: nil, certificate: certificate.path, key: key.path)
    try new.certificate.write(toFile: certificate.path, atomically: true, encoding: .utf8)
    #expect(certificates.current().certificate == old.certificate)
    try new.key.write(toFile: key.path, atomically: true, encoding: .utf8)
    #expect(certificates.current() == ClientEncryption(certificate: new.certificate, key: new.key))
    withExtendedLifetime((certificate, key)) {}
  }

  @Test("unusable files are rejected before anything is sent, by name")
  func unusable() throws {
    let (certificate, key) = (
      try TemporaryFile(issue().certificate), try TemporaryFile(issue().key)
    )
    func message(_ ca: String?, _ certificate: String?, _ key: String?) -> String {
      #expect(throws: CommandFailure.self) {
        try ClientCertificates(ca: ca, certificate: certificate, key: key)
      }?.message ?? ""
    }
    #expect(message(nil, certificate.path, nil).contains("add --key"))
    #expect(message(nil, nil, key.path).contains("add --cert"))
    #expect(message(nil, certificate.path, key.path).contains("does not match"))
    #expect(message(key.path, nil, nil).contains("is not PEM: check \(key.path)"))
    #expect(message("/no/such/file", nil, nil).contains("/no/such/file"))
    withExtendedLifetime((certificate, key)) {}
  }
}
