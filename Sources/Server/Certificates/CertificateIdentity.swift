internal import SwiftASN1
internal import X509

/// The node or user in a certificate's subject.
package enum CertificateIdentity: Hashable, Sendable {
  /// A cluster node. `since` is the log index of the membership that was current when the node
  /// joined. If a membership with a higher index does not list the node, the node has been removed.
  case node(UInt64, since: UInt64)
  /// A user. With `creation`, it is not valid for a later user of the same name.
  case user(String, creation: UInt64? = nil)

  private static let nodeOrganization = "quoin node"
  private static let userOrganization = "quoin user"

  /// `2.5.4.5` of X.520: the subject's own serial number, not the certificate's.
  private static let serialNumber: ASN1ObjectIdentifier = [2, 5, 4, 5]

  var subject: DistinguishedName {
    get throws {
      switch self {
      case .node(let number, let since):
        try Self.subject(Self.nodeOrganization, "node-\(number)", since)
      case .user(let name, let creation): try Self.subject(Self.userOrganization, name, creation)
      }
    }
  }

  private static func subject(_ organization: String, _ name: String, _ number: UInt64?) throws
    -> DistinguishedName
  {
    var attributes: [RelativeDistinguishedName.Attribute] = [
      .init(type: .RDNAttributeType.organizationName, utf8String: organization),
      .init(type: .RDNAttributeType.commonName, utf8String: name),
    ]
    if let number { attributes.append(try .init(type: serialNumber, printableString: "\(number)")) }
    return DistinguishedName(attributes.map { RelativeDistinguishedName($0) })
  }

  /// Extracts the identity from a DER certificate.
  init?(der: [UInt8]) {
    guard let subject = ASN1Node.fieldsFromSubject(ofCertificate: der).first,
      let name = try? DistinguishedName(derEncoded: subject)
    else { return nil }
    self.init(name)
  }

  /// Parses a subject without checking the issuer. Returns nil if it has no valid identity.
  ///
  /// External CAs are meant to issue only user certificates. Node subjects have a distinctive
  /// format, so that such a certificate is not accidentally taken for a node's.
  init?(_ subject: DistinguishedName) {
    let attributes = subject.flatMap { $0 }
    let text = { (type: ASN1ObjectIdentifier) in
      attributes.first { $0.type == type }.flatMap { String($0.value) }
    }
    guard let name = text(.RDNAttributeType.commonName), !name.isEmpty else { return nil }
    let organization = text(.RDNAttributeType.organizationName)
    let serial = text(Self.serialNumber).flatMap { UInt64($0) }
    guard organization == Self.nodeOrganization else {
      self = .user(name, creation: organization == Self.userOrganization ? serial : nil)
      return
    }
    guard name.hasPrefix("node-"), let number = UInt64(name.dropFirst(5)), let since = serial
    else { return nil }
    self = .node(number, since: since)
  }
}
