package import FoundationEssentials
internal import X509

/// The parsed contents of a node's certificate and key files.
struct LoadedCertificates: Equatable, Sendable {
  /// The node's certificate and key. Nil if the cluster has no CA, in which case peer TLS is
  /// unavailable.
  let node: CertificateKeyPair?
  /// The server certificate presented to clients.
  let presented: CertificateKeyPair
  let ca: [Certificate]
  /// Additional CAs for client certificates, in DER.
  let userCA: [[UInt8]]

  /// Reads the files. With `previous`, an invalid file of the operator's is passed to `report` and
  /// leaves its earlier contents in use, so that it cannot hold up a change to another file.
  init(
    _ options: TLSOptions, previous: (contents: LoadedCertificates, now: Date)? = nil,
    report: (CertificateManagementError) -> Void = { _ in }
  ) throws(CertificateManagementError) {
    func read<Value>(
      or earlier: Value?, _ body: () throws(CertificateManagementError) -> Value
    ) throws(CertificateManagementError) -> Value {
      do { return try body() } catch {
        guard let earlier else { throw error }
        report(error)
        return earlier
      }
    }
    let hasCA = options.directory.hasCA
    // Read the CA key only to detect unsafe file permissions early.
    if hasCA { _ = try options.directory.ca() }
    let node = hasCA ? try options.directory.nodeCertificate() : nil
    self.node = node
    ca = hasCA ? try options.directory.trusted() : []
    userCA = try read(or: previous?.contents.userCA) { () throws(CertificateManagementError) in
      guard let file = options.userCA else { return [] }
      return try CACertificate.anchors(in: file)
    }
    var custom: CertificateKeyPair?
    if let files = options.files {
      custom = try read(or: previous?.contents.presented) { () throws(CertificateManagementError) in
        let pair = try Self.read(files)
        if let (old, now) = previous, old.presented.problem(at: now) == nil {
          try pair.checkDates(at: now, in: files)
        }
        return pair
      }
    }
    guard let presented = custom ?? node else {
      throw CertificateManagementError(
        "there is no certificate for this node in \(options.directory.path)")
    }
    self.presented = presented
  }

  fileprivate static func read(_ files: TLSOptions.CertificateFiles)
    throws(CertificateManagementError)
    -> CertificateKeyPair
  {
    guard let chain = try SecretFile.read(files.certificate, isSecret: false) else {
      throw CertificateManagementError("\(files.certificate) does not exist")
    }
    guard let key = try SecretFile.read(files.key, isSecret: true) else {
      throw CertificateManagementError("\(files.key) does not exist")
    }
    do { return try CertificateKeyPair(chain: chain, key: key) } catch {
      throw CertificateManagementError("\(files.certificate): \(error)")
    }
  }

  var earliestExpiry: Date { min(node?.expiry ?? presented.expiry, presented.expiry) }
  var caExpiry: Date { ca.map(\.notValidAfter).max() ?? .distantFuture }

  /// The description and expiry of a certificate that expires before `date`, if any.
  func expiring(before date: Date) -> (String, Date)? {
    if presented.expiry < date { return ("the server certificate for clients", presented.expiry) }
    if let node, node.expiry < date { return ("this node's certificate", node.expiry) }
    return caExpiry < date ? ("the cluster's CA certificate", caExpiry) : nil
  }
}

extension TLSOptions {
  /// Throws if the operator-supplied certificate, key or client CA file is invalid, or if the
  /// certificate is outside its validity period.
  package func checkFiles(at now: Date) throws(CertificateManagementError) {
    if let userCA { _ = try CACertificate.anchors(in: userCA) }
    if let files { try LoadedCertificates.read(files).checkDates(at: now, in: files) }
  }
}

extension CertificateKeyPair: Equatable {
  package static func == (a: CertificateKeyPair, b: CertificateKeyPair) -> Bool {
    a.chain == b.chain && a.keyText == b.keyText
  }

  /// Why clients reject this certificate at `now`, or nil if its dates are valid.
  func problem(at now: Date) -> String? {
    if expiry <= now { return "expired at \(expiry.ISO8601Format())" }
    guard let start = chain.map(\.notValidBefore).max(), start > now else { return nil }
    return "is not valid before \(start.ISO8601Format())"
  }

  fileprivate func checkDates(at now: Date, in files: TLSOptions.CertificateFiles)
    throws(CertificateManagementError)
  {
    guard let problem = problem(at: now) else { return }
    throw CertificateManagementError(
      "\(files.certificate) \(expiry <= now ? "has expired" : problem): replace it")
  }

  /// The leaf certificate's subject alternative names.
  var names: [GeneralName] {
    (try? chain.first?.extensions.subjectAlternativeNames).map(Array.init) ?? []
  }
}
