import Crypto
import Foundation
import SwiftASN1
import Testing
import X509

@testable import Certificates

@Suite("A CA that the operator supplies")
struct CertificateAuthorityTests {
  private let now = Date(timeIntervalSince1970: 1_800_000_000)

  /// Why a CA with these properties is rejected; nil if it is accepted.
  private func rejection(
    isCA: Bool = true, usage: KeyUsage? = KeyUsage(keyCertSign: true), issuer: String = "own",
    days: ClosedRange<Double> = -1...1, extraExtensions: [Certificate.Extension] = []
  ) throws -> String? {
    let key = P256.Signing.PrivateKey()
    let constraints: BasicConstraints =
      isCA ? .isCertificateAuthority(maxPathLength: nil) : .notCertificateAuthority
    var extensions = [try Certificate.Extension(constraints, critical: true)] + extraExtensions
    if let usage { extensions.append(try Certificate.Extension(usage, critical: true)) }
    let certificate = try Certificate(
      version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey),
      notValidBefore: now + days.lowerBound * 86_400, notValidAfter: now + days.upperBound * 86_400,
      issuer: try DistinguishedName { CommonName(issuer) },
      subject: try DistinguishedName { CommonName("own") },
      extensions: try Certificate.Extensions(extensions), issuerPrivateKey: .init(key))
    let ca = try CertificateAuthority(certificate, key: key)
    do { try ca.checkCanIssue(at: now) } catch { return error.description }
    return nil
  }

  @Test("is accepted only if the certificates that it issues now would be trusted")
  func canIssue() throws {
    try CertificateAuthority(at: now).checkCanIssue(at: now)
    #expect(try rejection() == nil)
    #expect(try rejection(usage: nil) == nil)
    #expect(try rejection(isCA: false)?.contains("not a CA") == true)
    #expect(try rejection(usage: KeyUsage(digitalSignature: true))?.contains("key usage") == true)
    let malformed = Certificate.Extension(
      oid: .X509ExtensionID.keyUsage, critical: true, value: [0xff])
    #expect(try rejection(usage: nil, extraExtensions: [malformed])?.contains("key usage") == true)
    #expect(try rejection(issuer: "root")?.contains("intermediate") == true)
    #expect(try rejection(days: (-2)...(-1))?.contains("expired") == true)
    // It is this machine's clock that may be wrong.
    #expect(try rejection(days: 30...31) == nil)
  }
}
