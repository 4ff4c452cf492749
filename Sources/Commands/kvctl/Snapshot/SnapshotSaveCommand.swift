internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct SnapshotSaveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "save", abstract: "Take a snapshot and download it.",
    discussion: """
      Every node takes the snapshot at the same log index, so the download continues from another \
      node if the leader fails. Without FILE, the snapshot is only kept in snapshots/ in each \
      node's data directory. If the nodes' disks are full, FILE is saved from a node's memory.

      Without a leader, only --stale saves a snapshot. It may lack acknowledged writes.

      The download is named FILE.partial until it has been verified, as by kvctl snapshot verify. \
      Verification needs as much memory as a running node. Output to a pipe or device is first \
      verified in a temporary file in $TMPDIR.

      Examples:
        kvctl snapshot save backup.snap
        kvctl snapshot save - | ssh archive 'cat >backup.snap'
      """)

  @Argument(help: "Output file, or - for standard output. An existing file is replaced.")
  var file: String?
  @Option(
    help: ArgumentHelp(
      "Comma-separated client endpoints. Default: see kvctl get --help.", valueName: "host:port,…"))
  var endpoints: String?
  @OptionGroup var access: TLSAndAuthOptions
  @Option(
    help: ArgumentHelp(
      "Timeout for taking the snapshot, and for a stalled download.", valueName: "time"))
  var timeout = DurationArgument(.seconds(600))
  @Flag(help: "Save a node's state as it is, which needs no leader.") var stale = false
  @OptionGroup var output: OutputOptions

  func validate() throws {
    if stale, file == nil { throw ValidationError("--stale needs a file.") }
  }

  func run() async throws {
    let dialer = Dialer()
    let endpoints = try access.resolve(endpoints, dialer: dialer)
    // Check the destination first, so that the cluster does not take a snapshot that cannot be
    // saved.
    let destination = try file.map { path throws(CommandFailure) in try OutputDestination(path) }
    // Install the signal handlers only after opening the destination. Opening a FIFO blocks until
    // it has a reader, and Ctrl-C must still terminate kvctl during that wait.
    InterruptSignal.watch()
    let target = try destination.map { output throws(CommandFailure) in
      try StagedSnapshotFile(output, monitor: TerminalProgressMonitor())
    }
    do {
      try await save(to: target, from: endpoints, dialer: dialer)
    } catch {
      target?.cancel()
      throw error
    }
  }

  private func save(to target: StagedSnapshotFile?, from endpoints: [Endpoint], dialer: Dialer)
    async throws
  {
    // The 100-second limit covers the server's maximum request timeout plus a margin for the
    // response.
    let replyTimeout = min(timeout.duration, .seconds(100))
    let client = KeyValueClient(
      ClientConfiguration(
        toward: endpoints, deadline: replyTimeout, replyTimeout: replyTimeout, dialer: dialer))
    let (request, bytes): (SnapshotRequest, UInt64?) =
      stale
      ? (.fromMemory(from: .zero, reason: "--stale accepts a state that lacks recent writes"), nil)
      : try await SnapshotRequest.prepare(
        by: client, within: timeout.duration, monitor: TerminalProgressMonitor())
    guard let target else { return try printResult(request, bytes) }
    // Any reachable node can serve the download, because every node writes the same snapshot.
    let probeTimeout = min(timeout.duration, .milliseconds(1500))
    let sources = try await MergedClusterStatus.gather(
      endpoints, timeout: probeTimeout, dialer: dialer
    )
    .endpoints(within: probeTimeout, dialer: dialer)
    let start = ContinuousClock.now
    var download = SnapshotDownload(
      client, request, from: sources, to: target, timeout: min(timeout.duration, .seconds(60)),
      monitor: TerminalProgressMonitor())
    try await download.run()
    let saved = try target.finish()
    let seconds = (ContinuousClock.now - start) / .seconds(1)
    try target.destination.report([summary(of: saved, seconds: seconds)])
  }

  private func printResult(_ request: SnapshotRequest, _ bytes: UInt64?) throws {
    let (term, index): (UInt64?, UInt64) =
      switch request {
      case .exactly(let position): (position.term.number, position.index.number)
      case .newest(let index): (nil, index.number)
      case .fromMemory(_, let reason):
        throw CommandFailure(
          "\(reason); kvctl snapshot save FILE needs no space on the nodes", status: .unavailable)
      }
    var printer = Printer()
    switch output.format {
    case .simple, .table:
      let text = "snapshot up to entry \(index)" + (term.map { " of term \($0)" } ?? "")
      try printer.line(text + (bytes.map { ", \(NumberFormat.bytes($0))" } ?? ""))
      Terminal.printError("it is only on the nodes; to download it, run kvctl snapshot save FILE")
    case .json:
      var json = JSONWriter()
      json.beginObject()
      if let term { json.member("term", term) }
      json.member("index", index)
      if let bytes { json.member("bytes", bytes) }
      json.endObject()
      try printer.line(json.bytes)
    }
    try printer.flush()
  }

  private func summary(of saved: StagedSnapshotFile.SavedSnapshot, seconds: Double) -> String {
    let position = saved.descriptor.position
    switch output.format {
    case .simple, .table:
      let rate = UInt64(Double(saved.size) / max(0.001, seconds))
      let hash = NumberFormat.hash(saved.descriptor.stateHash)
      return "saved revision \(saved.revision.number) (entry \(position.index.number) of term "
        + "\(position.term.number), state hash \(hash)): \(NumberFormat.bytes(UInt64(saved.size))) "
        + "in \(NumberFormat.seconds(seconds)), \(NumberFormat.bytes(rate))/s"
    case .json: return String(decoding: Self.document(saved), as: UTF8.self)
    }
  }

  private static func document(_ saved: StagedSnapshotFile.SavedSnapshot) -> [UInt8] {
    var json = JSONWriter()
    json.beginObject()
    json.member("term", saved.descriptor.position.term.number)
    json.member("index", saved.descriptor.position.index.number)
    json.member("revision", saved.revision.number)
    json.name("state_hash")
    json.value(hexadecimal: saved.descriptor.stateHash)
    json.member("bytes", UInt64(saved.size))
    json.endObject()
    return json.bytes
  }
}
