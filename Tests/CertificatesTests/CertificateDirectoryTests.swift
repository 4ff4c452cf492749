import Foundation
import TestTraits
import Testing
import X509

@testable import Certificates

@Suite("A node's certificates")
struct CertificateDirectoryTests {
  private let now = Date(timeIntervalSince1970: 1_800_000_000)
  private static let day: TimeInterval = 86_400

  private func options(_ data: String, hosts: [String] = ["10.0.0.3"]) -> TLSOptions {
    TLSOptions(directory: CertificateDirectory(in: data), node: 3, hosts: hosts)
  }

  private func makeDirectory(in data: String) throws -> CertificateDirectory {
    let directory = CertificateDirectory(in: data)
    try directory.write(
      CertificateAuthority(at: now), for: .node(3, since: 7), hosts: ["10.0.0.3"], at: now)
    return directory
  }

  private func mode(_ path: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
  }

  @Test("keys are private, and a world-readable key is rejected with a hint")
  func modes() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      #expect(try mode(directory.path) == 0o700)
      for name in ["node.key", "authority.key"] {
        let path = "\(directory.path)/\(name)"
        #expect(try mode(path) == 0o600)
        try FileManager.default.setAttributes([.posixPermissions: 0o644], ofItemAtPath: path)
        let error = #expect(throws: CertificateManagementError.self) {
          _ = try NodeCertificates(options(data), at: now)
        }
        #expect(error?.description.contains("chmod 600 \(path)") ?? false)
        // The process's own group may have access.
        try FileManager.default.setAttributes([.posixPermissions: 0o660], ofItemAtPath: path)
      }
      _ = try NodeCertificates(options(data), at: now)
    }
  }

  @Test("a certificate is renewed two months before it expires")
  func renewal() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      let certificates = try NodeCertificates(options(data), at: now)
      let first = try String(contentsOfFile: directory.path + "/node.pem", encoding: .utf8)
      #expect(certificates.refresh(since: nil, at: now + 119 * Self.day).isEmpty)
      let events = certificates.refresh(since: nil, at: now + 121 * Self.day)
      guard case .renewed(let end)? = events.first else {
        Issue.record("\(events)")
        return
      }
      #expect(end == now + 301 * Self.day)
      #expect(try String(contentsOfFile: directory.path + "/node.pem", encoding: .utf8) != first)
      #expect(certificates.refresh(since: nil, at: now + 121 * Self.day).isEmpty)
    }
  }

  @Test("a node that is reached under another address gets a certificate that names it")
  func moved() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      let first = try String(contentsOfFile: directory.path + "/node.pem", encoding: .utf8)
      _ = try NodeCertificates(options(data), at: now)
      #expect(try String(contentsOfFile: directory.path + "/node.pem", encoding: .utf8) == first)
      _ = try NodeCertificates(options(data, hosts: ["10.0.0.3", "kv.example"]), at: now)
      #expect(try String(contentsOfFile: directory.path + "/node.pem", encoding: .utf8) != first)
    }
  }

  @Test("a certificate and key mismatched by a crash are reissued")
  func crash() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      let other = try CertificateAuthority(at: now).issue(to: .node(3, since: 7), at: now)
      let path = directory.path + "/node.key"
      try Data(other.keyText.utf8).write(to: URL(filePath: path))
      try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
      _ = try NodeCertificates(options(data), at: now)
      #expect(try String(contentsOfFile: path, encoding: .utf8) != other.keyText)
    }
  }

  @Test("without the CA key, expiry is reported once, a month in advance")
  func expiryWarning() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      try FileManager.default.removeItem(atPath: directory.path + "/authority.key")
      let certificates = try NodeCertificates(options(data), at: now)
      #expect(certificates.refresh(since: nil, at: now + 149 * Self.day).isEmpty)
      let events = certificates.refresh(since: nil, at: now + 151 * Self.day)
      #expect(
        events == [.expiring("this node's certificate", now + 180 * Self.day)]
          || events == [.expiring("the server certificate for clients", now + 180 * Self.day)])
      #expect(certificates.refresh(since: nil, at: now + 152 * Self.day).isEmpty)
    }
  }

  @Test("an expired certificate loads, and is reported once")
  func expired() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      try FileManager.default.removeItem(atPath: directory.path + "/authority.key")
      let end = now + 180 * Self.day
      let certificates = try NodeCertificates(options(data), at: end)
      #expect(certificates.servingProblem(at: end - 1) == nil)
      #expect(certificates.servingProblem(at: Date(timeIntervalSince1970: 60)) == nil)
      let problem = try #require(certificates.servingProblem(at: end))
      #expect(problem.contains("expired at 2027-07-14T08:00:00Z"))
      #expect(certificates.refresh(since: nil, at: end) == [.notServing(problem)])
      #expect(certificates.refresh(since: nil, at: end + 2).isEmpty)
    }
  }

  @Test("new files are reloaded without a restart; a partial update is ignored")
  func reloading() throws {
    try TemporaryDirectory.use { data in
      _ = try makeDirectory(in: data)
      let own = (certificate: data + "/own.pem", key: data + "/own.key")
      let ca = try CertificateAuthority(at: now)
      func write(_ issued: CertificateKeyPair, certificate: Bool = true, key: Bool = true) throws {
        if certificate { try Data(issued.chainText.utf8).write(to: URL(filePath: own.certificate)) }
        guard key else { return }
        try Data(issued.keyText.utf8).write(to: URL(filePath: own.key))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: own.key)
      }
      try write(ca.issue(to: .user("web"), at: now))
      let certificates = try NodeCertificates(
        TLSOptions(
          directory: CertificateDirectory(in: data), node: 3, hosts: [],
          files: .init(certificate: own.certificate, key: own.key)), at: now)
      #expect(certificates.refresh(since: nil, at: now).isEmpty)
      let next = try ca.issue(to: .user("web"), at: now)
      try write(next, key: false)
      let events = certificates.refresh(since: nil, at: now)
      guard case .unusable(let error)? = events.first else {
        Issue.record("\(events)")
        return
      }
      #expect(error.description.contains("the key does not match the certificate"))
      #expect(certificates.refresh(since: nil, at: now).isEmpty, "said once")
      try write(next, certificate: false)
      #expect(certificates.refresh(since: nil, at: now) == [.reloaded])
    }
  }

  @Test(
    "a certificate outside its dates replaces no valid one, and holds up no other file",
    arguments: [-7200, 86_400] as [TimeInterval])
  func invalidDates(offset: TimeInterval) throws {
    try TemporaryDirectory.use { data in
      _ = try makeDirectory(in: data)
      let (own, users) = (data + "/own.pem", data + "/users.pem")
      let ca = try CertificateAuthority(at: now - Self.day)
      func install(issued: Date, validity: TimeInterval) throws {
        let pair = try ca.issue(
          to: .user("web"), at: issued, validity: validity, validFrom: issued - 3600)
        try SecretFile.write(pair.chainText + pair.keyText, to: own, isSecret: true)
        let people = try CACertificate(CertificateAuthority(at: now))
        try SecretFile.write(people.text, to: users, isSecret: false)
      }
      try install(issued: now, validity: 3 * Self.day)
      let options = TLSOptions(
        directory: CertificateDirectory(in: data), node: 3, hosts: [],
        files: .init(certificate: own, key: own), userCA: users)
      let certificates = try NodeCertificates(options, at: now)
      try install(issued: now + offset, validity: 3600)
      let events = certificates.refresh(since: nil, at: now)
      #expect(events.count == 2 && events.first == .reloaded)
      #expect("\(events)".contains(offset < 0 ? "has expired" : "is not valid before"))
      #expect(certificates.servingProblem(at: now) == nil)
      #expect(throws: CertificateManagementError.self) { try options.checkFiles(at: now) }
      #expect(
        certificates.refresh(since: nil, at: now + 86_400).contains(.reloaded) == (offset > 0))
      let truncated = String(try CACertificate(ca).text.prefix(200))
      for file in [own, users] { try SecretFile.write(truncated, to: file, isSecret: true) }
      let both = "\(certificates.refresh(since: nil, at: now + 86_400))"
      #expect(both.contains(own) && both.contains("\(users) contains a truncated"))
    }
  }

  private func contents(_ directory: CertificateDirectory) throws -> LoadedCertificates {
    try LoadedCertificates(TLSOptions(directory: directory, node: 3, hosts: []))
  }

  @Test("an earlier release's certificate is replaced, without ending sooner by a wrong clock")
  func clockBehind() throws {
    try TemporaryDirectory.use { data in
      let (directory, early) = (try makeDirectory(in: data), Date(timeIntervalSince1970: 60))
      let dated = try #require(try directory.ca())
        .issue(to: .node(3, since: 0), hosts: options(data).hosts, at: now, validFrom: now)
      try directory.write(dated)
      _ = try NodeCertificates(options(data), at: early)
      let renewed = try contents(directory).presented
      #expect(!renewed.isNotYetValid(at: early) && renewed.expiry == dated.expiry)
    }
  }

  @Test("a renewed certificate keeps its names, and gains the node's address in the membership")
  func names() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      let later = now + 150 * Self.day
      _ = try NodeCertificates(options(data, hosts: ["::1"]), at: later)
        .refresh(since: 9, hosts: ["kv.example"], at: later)
      let names = try contents(directory).presented.names.compactMap(SubjectAltName.text)
      #expect(Set(names) == ["10.0.0.3", "::1", "kv.example", CertificateAuthority.clusterName])
    }
  }

  @Test("a CA is rotated in three steps, which only a trusted CA can order")
  func rotation() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      let node = try NodeCertificates(options(data), at: now)
      let (old, new) = (try #require(try directory.ca()), try CertificateAuthority(at: now))
      let both = [CACertificate(new), CACertificate(old)]
      let token = try directory.makeToken(for: 4, at: "a:1", now)
      FuzzSeeds.record(Array(token.text.utf8), for: "token")
      #expect(JoinToken(" \(token.text)\r\n") == token)
      // One update is signed by an untrusted CA; the other drops the CA that is still in use.
      for update in [
        try CARotationStep(trusting: both, by: new),
        try CARotationStep(trusting: [both[0]], by: old),
      ] {
        #expect(throws: CertificateManagementError.self) { try node.apply(update, at: now) }
      }
      _ = try node.apply(CARotationStep(trusting: both, by: old), at: now)
      #expect(try contents(directory).presented.chain[0].issuer == old.certificate.subject)
      _ = try node.apply(CARotationStep(trusting: both, signingWith: new, by: old), at: now)
      #expect(try contents(directory).presented.chain[0].issuer == new.certificate.subject)
      #expect(try directory.redeem(token.secret, at: now) == nil)
      _ = try node.apply(CARotationStep(trusting: [both[0]], by: new), at: now)
      #expect(throws: CertificateManagementError.self) {
        try node.apply(CARotationStep(trusting: both, by: old), at: now)
      }
    }
  }

  @Test("a key file may hold other things beside the key")
  func keyFiles() throws {
    let issued = try CertificateAuthority(at: now).issue(to: .user("web"), at: now)
    let parameters =
      "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
    for key in [parameters + issued.keyText, try issued.keyText + issued.chainText] {
      #expect(try CertificateKeyPair(chain: issued.chainText, key: key) == issued)
    }
  }

  @Test("the CA exported to a new member has the same fingerprint")
  func caExport() throws {
    try TemporaryDirectory.use { data in
      let directory = try makeDirectory(in: data)
      let (certificate, key) = try #require(try directory.exportCA())
      let copy = try CertificateAuthority(certificate: certificate, key: key)
      #expect(try copy.fingerprint == directory.ca()?.fingerprint)
      let other = try CertificateAuthority(at: now)
      #expect(throws: CertificateManagementError.self) {
        _ = try CertificateAuthority(
          certificate: certificate, key: other.issue(to: .user("a"), at: now).keyText)
      }
    }
  }
}

/// A directory for one test.
enum TemporaryDirectory {
  static func use(_ body: (String) throws -> Void) throws {
    let path = NSTemporaryDirectory() + "quoin-certificates-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: path) }
    try body(path)
  }
}
