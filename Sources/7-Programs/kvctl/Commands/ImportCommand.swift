internal import ArgumentParser
internal import ClientProtocol
internal import KeyValueClient

struct ImportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "import", abstract: "Writes what export printed, or copies an etcd.",
    discussion: """
      From a file it does what load does, for NDJSON unless --format says otherwise.

      --from-etcd copies every key of an etcd, with its lease. With --follow it goes on with what \
      changes there, until Ctrl-C: stop the clients, then this, and start them here. Keys that are \
      only here stay. Revisions go on far above etcd's, which ends the history that is here.
      """)

  @Option(
    help: ArgumentHelp("Copy the keys of this etcd, 3.4 or newer.", valueName: "host:port"))
  var fromEtcd: String?
  @Flag(help: "Go on with every change there, until Ctrl-C.")
  var follow = false
  @Option(help: ArgumentHelp("Who has signed etcd's certificate.", valueName: "file"))
  var etcdCacert: String?
  @Option(help: ArgumentHelp("The certificate to show to etcd.", valueName: "file"))
  var etcdCert: String?
  @Option(help: ArgumentHelp("The key to it.", valueName: "file"))
  var etcdKey: String?
  @OptionGroup var load: LoadCommand

  func validate() throws {
    guard let fromEtcd else {
      guard !follow else { throw ValidationError("--follow goes with --from-etcd.") }
      guard (etcdCacert ?? etcdCert ?? etcdKey) == nil else {
        throw ValidationError("--etcd-cacert, --etcd-cert and --etcd-key go with --from-etcd.")
      }
      return
    }
    guard (etcdCert == nil) == (etcdKey == nil) else {
      throw ValidationError("--etcd-cert and --etcd-key belong together: give both.")
    }
    guard Endpoint(fromEtcd) != nil else {
      throw ValidationError("--from-etcd takes an address and a port, as 10.0.0.1:2379.")
    }
    guard load.file == "-" else { throw ValidationError("A file or --from-etcd, not both.") }
  }

  func run() async throws {
    guard let endpoint = fromEtcd.flatMap({ Endpoint($0) }) else {
      var load = load
      load.format = load.format ?? .ndjson
      return try await load.run()
    }
    let places = try load.access.resolve(load.endpoints)
    guard !places.contains(endpoint) else {
      throw CommandFailure("\(endpoint) is the cluster that the keys go to", status: .usage)
    }
    let client = KeyValueClient(
      ClientConfiguration(toward: places, deadline: load.timeout.duration))
    // It answers, before anything is asked of the other one.
    _ = try await client.status()
    let (source, revision) = try await open(endpoint)
    try await client.raiseRevision(to: Self.revision(above: revision))
    Interruption.watch()
    try await copy(source, CopiedLeases(source, client), client)
  }

  /// A round number, and so far ahead that etcd does not get there while it is followed.
  private static func revision(above etcds: UInt64) -> Revision {
    let step: UInt64 = 10_000_000_000
    return Revision((min(etcds, .max / 2) / step + 2) * step)
  }

  /// The etcd, once it has answered, and its newest revision.
  private func open(_ endpoint: Endpoint) async throws -> (EtcdSource, UInt64) {
    var endpoint = endpoint
    if etcdCacert != nil || etcdCert != nil { endpoint.isSecure = true }
    let encryption = ClientEncryption(
      authority: try etcdCacert.map(Dialing.text), certificate: try etcdCert.map(Dialing.text),
      key: try etcdKey.map(Dialing.text))
    let source = EtcdSource(endpoint, deadline: .seconds(5), encryption: encryption)
    do throws(ClientError) {
      return (source, try await source.page(from: [0], at: 0, limit: 1).revision)
    } catch {
      throw CommandFailure(
        "no etcd answers at \(endpoint): \(error.message). It must be 3.4 or newer and want no "
          + "password; for TLS give --etcd-cacert, --etcd-cert and --etcd-key", status: .unavailable
      )
    }
  }

  private func copy(
    _ source: EtcdSource, _ leases: CopiedLeases, _ client: KeyValueClient
  ) async throws {
    let follow = follow
    let keeping = Task { await leases.keep() }
    defer { keeping.cancel() }
    let working = Task {
      var work = EtcdImport(source, client, leases)
      try await work.copy()
      guard !Interruption.isRequested else {
        throw CommandFailure("interrupted after \(Figures.counted(work.copied, "key")): repeat it")
      }
      var printer = Printer()
      try printer.line(
        "copied \(Figures.counted(work.copied, "key")), as they were at etcd's revision "
          + "\(work.revision)")
      try printer.flush()
      try work.checkComplete()
      if follow { try await work.follow() }
      return work
    }
    // Cancelled, it stops listening; what it is writing it still writes.
    let watching = Task {
      while !Interruption.isRequested { try await Task.sleep(for: .milliseconds(100)) }
      working.cancel()
    }
    defer { watching.cancel() }
    var work = try await working.value
    if follow {
      Interruption.stopWatching()
      try await work.catchUp()
      try work.checkComplete()
      var printer = Printer()
      try printer.line(
        "followed \(Figures.grouped(work.followed)) changes: everything up to etcd's revision "
          + "\(work.revision) is here")
      try printer.flush()
    }
    // For as long as their clients take to change over.
    await leases.renew()
    let missing = follow ? try await work.missing() : 0
    guard missing == 0 else {
      throw CommandFailure(
        "etcd is \(missing) revisions ahead: something still writes there; stop it, and repeat this"
      )
    }
  }
}
