import Foundation
import Testing
import X509

@testable import Certificates

@Suite("A node's certificates")
struct FolderTests {
  private let now = Date(timeIntervalSince1970: 1_800_000_000)
  private static let day: TimeInterval = 86_400

  private func wishes(_ data: String, hosts: [String] = ["10.0.0.3"]) -> TLSWishes {
    TLSWishes(folder: CertificateFolder(in: data), node: 3, hosts: hosts)
  }

  private func made(in data: String) throws -> CertificateFolder {
    let folder = CertificateFolder(in: data)
    try folder.write(
      Authority(at: now), for: .node(3, since: 7), hosts: ["10.0.0.3"], at: now)
    return folder
  }

  private func mode(_ path: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
  }

  @Test("keys are for their owner alone, and one that others may read is refused with the remedy")
  func modes() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      #expect(try mode(folder.path) == 0o700)
      for name in ["node.key", "authority.key"] {
        let path = "\(folder.path)/\(name)"
        #expect(try mode(path) == 0o600)
        try FileManager.default.setAttributes([.posixPermissions: 0o644], ofItemAtPath: path)
        let fault = #expect(throws: CertificateFault.self) {
          _ = try NodeCertificates(wishes(data), at: now)
        }
        #expect(fault?.description.contains("chmod 600 \(path)") ?? false)
        // The process's own group may have access.
        try FileManager.default.setAttributes([.posixPermissions: 0o660], ofItemAtPath: path)
      }
      _ = try NodeCertificates(wishes(data), at: now)
    }
  }

  @Test("a certificate is renewed two months before its end, and keeps the node's first membership")
  func renewal() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      let certificates = try NodeCertificates(wishes(data), at: now)
      let first = try String(contentsOfFile: folder.path + "/node.pem", encoding: .utf8)
      #expect(certificates.refresh(since: nil, at: now + 119 * Self.day).isEmpty)
      let notes = certificates.refresh(since: nil, at: now + 121 * Self.day)
      guard case .renewed(let end)? = notes.first else {
        Issue.record("\(notes)")
        return
      }
      #expect(end == now + 301 * Self.day)
      #expect(try String(contentsOfFile: folder.path + "/node.pem", encoding: .utf8) != first)
      #expect(certificates.refresh(since: nil, at: now + 121 * Self.day).isEmpty)
    }
  }

  @Test("a node that is reached under another address gets a certificate that names it")
  func moved() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      let first = try String(contentsOfFile: folder.path + "/node.pem", encoding: .utf8)
      _ = try NodeCertificates(wishes(data), at: now)
      #expect(try String(contentsOfFile: folder.path + "/node.pem", encoding: .utf8) == first)
      _ = try NodeCertificates(wishes(data, hosts: ["10.0.0.3", "kv.example"]), at: now)
      #expect(try String(contentsOfFile: folder.path + "/node.pem", encoding: .utf8) != first)
    }
  }

  @Test("a certificate and a key that a crash has left apart are made anew")
  func crash() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      let other = try Authority(at: now).issue(to: .node(3, since: 7), at: now)
      let path = folder.path + "/node.key"
      try Data(other.keyText.utf8).write(to: URL(filePath: path))
      try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
      _ = try NodeCertificates(wishes(data), at: now)
      #expect(try String(contentsOfFile: path, encoding: .utf8) != other.keyText)
    }
  }

  @Test("without the authority's key an end is announced, once, a month before")
  func ending() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      try FileManager.default.removeItem(atPath: folder.path + "/authority.key")
      let certificates = try NodeCertificates(wishes(data), at: now)
      #expect(certificates.refresh(since: nil, at: now + 149 * Self.day).isEmpty)
      let notes = certificates.refresh(since: nil, at: now + 151 * Self.day)
      #expect(
        notes == [.ending("this node's certificate", now + 180 * Self.day)]
          || notes == [.ending("the server certificate for clients", now + 180 * Self.day)])
      #expect(certificates.refresh(since: nil, at: now + 152 * Self.day).isEmpty)
    }
  }

  @Test("new files count without a restart; half of them, or nonsense, changes nothing")
  func reloading() throws {
    try TemporaryFolder.use { data in
      _ = try made(in: data)
      let own = (certificate: data + "/own.pem", key: data + "/own.key")
      let authority = try Authority(at: now)
      func write(_ issued: KeyedCertificate, certificate: Bool = true, key: Bool = true) throws {
        if certificate { try Data(issued.chainText.utf8).write(to: URL(filePath: own.certificate)) }
        guard key else { return }
        try Data(issued.keyText.utf8).write(to: URL(filePath: own.key))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: own.key)
      }
      try write(authority.issue(to: .user("web"), at: now))
      let certificates = try NodeCertificates(
        TLSWishes(
          folder: CertificateFolder(in: data), node: 3, hosts: [],
          files: .init(certificate: own.certificate, key: own.key)), at: now)
      #expect(certificates.refresh(since: nil, at: now).isEmpty)
      let next = try authority.issue(to: .user("web"), at: now)
      try write(next, key: false)
      let notes = certificates.refresh(since: nil, at: now)
      guard case .unusable(let fault)? = notes.first else {
        Issue.record("\(notes)")
        return
      }
      #expect(fault.description.contains("the key does not match the certificate"))
      #expect(certificates.refresh(since: nil, at: now).isEmpty, "said once")
      try write(next, certificate: false)
      #expect(certificates.refresh(since: nil, at: now) == [.reloaded])
    }
  }

  private func contents(_ folder: CertificateFolder) throws -> TLSContents {
    try TLSContents(TLSWishes(folder: folder, node: 3, hosts: []))
  }

  @Test("a certificate that was issued while the clock was ahead is replaced")
  func clockAhead() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      _ = try NodeCertificates(wishes(data), at: now + 150 * Self.day)
      #expect(try contents(folder).shown.isPremature(at: now))
      _ = try NodeCertificates(wishes(data), at: now)
      #expect(try !contents(folder).shown.isPremature(at: now))
    }
  }

  @Test("a renewed certificate keeps its names, and gains the node's address in the membership")
  func names() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      let later = now + 150 * Self.day
      _ = try NodeCertificates(wishes(data, hosts: ["::1"]), at: later)
        .refresh(since: 9, hosts: ["kv.example"], at: later)
      let names = try contents(folder).shown.names.compactMap(HostName.text)
      #expect(Set(names) == ["10.0.0.3", "::1", "kv.example", Authority.clusterName])
    }
  }

  @Test("a CA is rotated in three steps, which only a trusted CA can order")
  func rotation() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      let node = try NodeCertificates(wishes(data), at: now)
      let (old, new) = (try #require(try folder.authority()), try Authority(at: now))
      let both = [TrustedAuthority(new), TrustedAuthority(old)]
      let token = try folder.makeToken(for: 4, at: "a:1", now)
      // Signed by a stranger; and dropping the CA that is still in use.
      for update in [
        try AuthorityUpdate(trusting: both, by: new),
        try AuthorityUpdate(trusting: [both[0]], by: old),
      ] {
        #expect(throws: CertificateFault.self) { try node.apply(update, at: now) }
      }
      _ = try node.apply(AuthorityUpdate(trusting: both, by: old), at: now)
      #expect(try contents(folder).shown.chain[0].issuer == old.certificate.subject)
      _ = try node.apply(AuthorityUpdate(trusting: both, signingWith: new, by: old), at: now)
      #expect(try contents(folder).shown.chain[0].issuer == new.certificate.subject)
      #expect(try folder.redeem(token.secret, at: now) == nil)
      _ = try node.apply(AuthorityUpdate(trusting: [both[0]], by: new), at: now)
      #expect(throws: CertificateFault.self) {
        try node.apply(AuthorityUpdate(trusting: both, by: old), at: now)
      }
    }
  }

  @Test("a key file may hold other things beside the key")
  func keyFiles() throws {
    let issued = try Authority(at: now).issue(to: .user("web"), at: now)
    let parameters =
      "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
    for key in [parameters + issued.keyText, try issued.keyText + issued.chainText] {
      #expect(try KeyedCertificate(chain: issued.chainText, key: key) == issued)
    }
  }

  @Test("what a new member is given makes the same authority")
  func handingOn() throws {
    try TemporaryFolder.use { data in
      let folder = try made(in: data)
      let (certificate, key) = try #require(try folder.handedOn())
      let copy = try Authority(certificate: certificate, key: key)
      #expect(try copy.fingerprint == folder.authority()?.fingerprint)
      let other = try Authority(at: now)
      #expect(throws: CertificateFault.self) {
        _ = try Authority(
          certificate: certificate, key: other.issue(to: .user("a"), at: now).keyText)
      }
    }
  }
}

/// A directory for one test.
enum TemporaryFolder {
  static func use(_ body: (String) throws -> Void) throws {
    let path = NSTemporaryDirectory() + "quoin-certificates-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: path) }
    try body(path)
  }
}
