package import FoundationEssentials
internal import ProcessSupport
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
  /// Why a file of the operator's has never loaded. `presented` and `userCA` are then placeholders,
  /// and no client may be accepted.
  let missingFile: CertificateManagementError?

  /// Reads the files. With `previous`, an invalid file of the operator's is passed to `report` and
  /// leaves its earlier contents in use, so that it cannot hold up a change to another file.
  init(
    _ options: TLSOptions, previous: (contents: LoadedCertificates, now: Date)? = nil,
    report: (CertificateManagementError) -> Void = { _ in }
  ) throws(CertificateManagementError) {
    var missing: CertificateManagementError?
    let earlier = previous?.contents.missingFile == nil ? previous : nil
    func read<Value>(
      or earlier: Value?, _ body: () throws(CertificateManagementError) -> Value
    ) throws(CertificateManagementError) -> Value? {
      do { return try body() } catch {
        guard previous != nil || error.isTimeout else { throw error }
        if earlier == nil { missing = error } else { report(error) }
        return earlier
      }
    }
    let hasCA = options.directory.hasCA
    // Read the CA key only to detect unsafe file permissions early.
    if hasCA { _ = try options.directory.ca() }
    let node = hasCA ? try options.directory.nodeCertificate() : nil
    self.node = node
    ca = hasCA ? try options.directory.trusted() : []
    let anchors = try read(or: earlier?.contents.userCA) { () throws(CertificateManagementError) in
      try options.userCA.map(Self.anchors) ?? []
    }
    var custom: CertificateKeyPair?
    if let files = options.files {
      custom = try read(or: earlier?.contents.presented) { () throws(CertificateManagementError) in
        let pair = try Self.read(files)
        if let (old, now) = earlier, old.presented.problem(at: now) == nil {
          try pair.checkDates(at: now, in: files)
        }
        return pair
      }
    }
    guard let presented = custom ?? node else {
      throw missing
        ?? CertificateManagementError(
          "there is no certificate for this node in \(options.directory.path)")
    }
    (self.presented, userCA, missingFile) = (presented, anchors ?? [], missing)
  }

  /// Runs `body`, which reads the operator's file at `path`, with a deadline.
  private static func external<Value: Sendable>(
    _ path: String, _ body: @escaping @Sendable () throws(CertificateManagementError) -> Value
  ) throws(CertificateManagementError) -> Value {
    let result: Result<Value, CertificateManagementError>
    do { result = try ExternalPath(path).wait { Result(catching: body) } } catch {
      throw CertificateManagementError(error.description, isTimeout: true)
    }
    return try result.get()
  }

  fileprivate static func anchors(in file: String) throws(CertificateManagementError) -> [[UInt8]] {
    try external(file) { () throws(CertificateManagementError) in
      try CACertificate.anchors(in: file)
    }
  }

  private static func text(of file: String, isSecret: Bool) throws(CertificateManagementError)
    -> String
  {
    try external(file) { () throws(CertificateManagementError) in
      guard let text = try SecretFile.read(file, isSecret: isSecret) else {
        throw CertificateManagementError("\(file) does not exist")
      }
      return text
    }
  }

  fileprivate static func read(_ files: TLSOptions.CertificateFiles)
    throws(CertificateManagementError)
    -> CertificateKeyPair
  {
    let chain = try text(of: files.certificate, isSecret: false)
    let key = try text(of: files.key, isSecret: true)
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
    if let userCA { _ = try LoadedCertificates.anchors(in: userCA) }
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
