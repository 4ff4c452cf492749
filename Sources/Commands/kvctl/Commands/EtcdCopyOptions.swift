internal import ArgumentParser
internal import ClusterAdmin
internal import DataTransfer
internal import KeyValueClient

/// The options that `import --from-etcd` and `export --to-etcd` share.
struct EtcdCopyOptions: ParsableArguments {
  @Flag(help: "Keep replicating changes until Ctrl-C.")
  var follow = false
  @Flag(help: "Delete every key that the source lacks, and replace leases with conflicting IDs.")
  var prune = false
  @Flag(
    help: """
      Overwrite the destination's own keys; an import also discards its history. Implied by --prune.
      """)
  var overwrite = false
  @Flag(help: "Do not copy roles and users.")
  var skipUsers = false
  @Option(help: ArgumentHelp("CA certificate that verifies etcd's certificate.", valueName: "file"))
  var etcdCacert: String?
  @Option(help: ArgumentHelp("Client certificate for etcd.", valueName: "file"))
  var etcdCert: String?
  @Option(help: ArgumentHelp("Private key of --etcd-cert.", valueName: "file"))
  var etcdKey: String?
  @Option(
    help: ArgumentHelp(
      "etcd user with the root role. Prompts for the password if it is omitted.",
      valueName: "name[:password]"))
  var etcdUser: String?

  /// - Parameter endpoint: The value of `option`, which names etcd.
  func check(_ endpoint: String?, option: String) throws {
    guard let endpoint else {
      let flags = [
        ("--follow", follow), ("--prune", prune), ("--overwrite", overwrite),
        ("--skip-users", skipUsers),
      ]
      if let flag = flags.first(where: \.1) { throw ValidationError("\(flag.0) needs \(option).") }
      guard (etcdCacert ?? etcdCert ?? etcdKey ?? etcdUser) == nil else {
        throw ValidationError(
          "--etcd-user, --etcd-cacert, --etcd-cert and --etcd-key need \(option).")
      }
      return
    }
    guard (etcdCert == nil) == (etcdKey == nil) else {
      throw ValidationError("--etcd-cert and --etcd-key must be specified together.")
    }
    guard Endpoint(endpoint) != nil else {
      throw ValidationError("\(option) must be host:port, such as 10.0.0.1:2379.")
    }
  }

  func copy(etcd: String, quoin: KeyValueClient, isExport: Bool, format: OutputFormat) async throws
  {
    guard var endpoint = Endpoint(etcd),
      !quoin.configuration.endpoints.map(\.description).contains(endpoint.description)
    else {
      let (role, option) = isExport ? ("source", "--to-etcd") : ("destination", "--from-etcd")
      throw CommandFailure(
        "\(etcd) is the \(role) cluster; specify the etcd endpoint with \(option)", status: .usage)
    }
    // Check that Quoin responds before contacting etcd.
    _ = try await quoin.status()
    if etcdCacert != nil || etcdCert != nil { endpoint.isSecure = true }
    let encryption = ClientEncryption(
      authority: try etcdCacert.map(TextFileReader.contents),
      certificate: try etcdCert.map(TextFileReader.contents),
      key: try etcdKey.map(TextFileReader.contents))
    if etcdUser != nil, !etcd.hasPrefix("http://") {
      let plain = Dialer()
      plain.keepSecretsOnLoopback()
      try plain.checkSecretsMayBeSent(for: [endpoint])
    }
    let login = try etcdUser.map { text in
      // Do not read the etcd password from $QUOIN_PASSWORD_FILE, which holds the one for Quoin.
      let (user, password) =
        try text.contains(":")
        ? CredentialResolver.nameAndPassword(text)
        : (text, Terminal.readSecret("etcd password for \(text): "))
      return EtcdGatewayClient.UserCredentials(user: user, password: password)
    }
    var options = ClusterCopier.Options()
    options.isExport = isExport
    options.prunes = prune
    options.overwrites = overwrite || prune
    options.copiesUsers = !skipUsers
    var copier = try await ClusterCopier(
      etcd: EtcdGatewayClient(
        endpoint, deadline: .seconds(5), encryption: encryption, login: login),
      quoin: quoin, options, monitor: TerminalProgressMonitor())
    InterruptSignal.watch()
    try await copier.run(following: follow) { report in
      var printer = Printer()
      if format == .json { try printer.line(report.json) } else { try printer.line(report.text) }
      try printer.flush()
    }
  }
}
