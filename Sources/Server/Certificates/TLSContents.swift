package import FoundationEssentials
internal import X509

/// What the files say.
struct TLSContents: Equatable, Sendable {
  /// Nil where there is no authority of the cluster: members cannot encrypt then.
  let node: KeyedCertificate?
  /// What clients are shown.
  let shown: KeyedCertificate
  let authority: [Certificate]
  /// Who signs for users beside it, in DER.
  let userAuthority: [[UInt8]]

  init(_ wishes: TLSWishes) throws(CertificateFault) {
    let isMade = wishes.folder.isMade
    // Read only so that one which others may read is noticed before it is needed.
    if isMade { _ = try wishes.folder.authority() }
    let node = isMade ? try wishes.folder.own() : nil
    self.node = node
    authority = isMade ? try wishes.folder.trusted() : []
    userAuthority =
      try wishes.userAuthority.map { file throws(CertificateFault) in
        try TrustedAuthority.anchors(in: file)
      } ?? []
    let given = try wishes.files.map { files throws(CertificateFault) in try Self.read(files) }
    guard let shown = given ?? node else {
      throw CertificateFault("there is no certificate for this node in \(wishes.folder.path)")
    }
    self.shown = shown
  }

  fileprivate static func read(_ files: TLSWishes.Files) throws(CertificateFault)
    -> KeyedCertificate
  {
    guard let chain = try SecretFile.read(files.certificate, isSecret: false) else {
      throw CertificateFault("\(files.certificate) does not exist")
    }
    guard let key = try SecretFile.read(files.key, isSecret: true) else {
      throw CertificateFault("\(files.key) does not exist")
    }
    do { return try KeyedCertificate(chain: chain, key: key) } catch {
      throw CertificateFault("\(files.certificate): \(error)")
    }
  }

  var soonestEnd: Date { min(node?.end ?? shown.end, shown.end) }
  var authorityEnd: Date { authority.map(\.notValidAfter).max() ?? .distantFuture }

  /// What stops being valid before then.
  func ending(before date: Date) -> (String, Date)? {
    if shown.end < date { return ("the server certificate for clients", shown.end) }
    if let node, node.end < date { return ("this node's certificate", node.end) }
    return authorityEnd < date ? ("the cluster's CA certificate", authorityEnd) : nil
  }
}

extension TLSWishes {
  /// Throws unless the operator's own files can be used.
  package func checkFiles(at now: Date) throws(CertificateFault) {
    if let userAuthority { _ = try TrustedAuthority.anchors(in: userAuthority) }
    guard let files, try TLSContents.read(files).end <= now else { return }
    throw CertificateFault("\(files.certificate) has expired: replace it")
  }
}

extension KeyedCertificate: Equatable {
  package static func == (a: KeyedCertificate, b: KeyedCertificate) -> Bool {
    a.chain == b.chain && a.keyText == b.keyText
  }

  /// The names and addresses that it stands for.
  var names: [GeneralName] {
    (try? chain.first?.extensions.subjectAlternativeNames).map(Array.init) ?? []
  }
}
