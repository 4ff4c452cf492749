package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Sends the records of an input with many requests in flight, and remembers how far it came.
package struct Loader: ~Copyable {
  /// What a run has written.
  package struct Result: Equatable {
    /// Acknowledged in this run.
    package var loaded = 0
    /// Acknowledged by an earlier run, and skipped.
    package var skipped = 0
    package var bytes: UInt64 = 0
  }

  private let client: KeyValueClient
  private var source: RecordSource
  private let inFlight: Int
  private let cluster: ClusterID
  private let statePath: String?
  private var ledger: LoadLedger
  private let monitor: any ProgressMonitor
  private let start = ContinuousClock.now
  private var saved = ContinuousClock.now
  private var bytes: UInt64 = 0
  private let skipped: Int

  /// Skips what `state` says was acknowledged.
  package init(
    _ client: KeyValueClient, _ source: consuming RecordSource, inFlight: Int, cluster: ClusterID,
    statePath: String?, resuming state: LoadState?, monitor: any ProgressMonitor = SilentMonitor()
  ) throws(CommandFailure) {
    if let state {
      guard state.cluster == cluster else {
        throw CommandFailure(
          "the --state file belongs to cluster \(state.cluster), not to \(cluster): delete "
            + "the state file to load all records into this cluster"
        )
      }
      try source.skip(to: state.prefix)
    }
    self.client = client
    self.monitor = monitor
    self.source = source
    self.inFlight = inFlight
    self.cluster = cluster
    self.statePath = statePath
    ledger = LoadLedger(resumingAt: state?.prefix ?? InputMark())
    skipped = ledger.prefix.records
  }

  /// Until the input ends, something fails for good, or the user interrupts. Whichever way it ends,
  /// nothing is in flight any more, the state file is up to date, and an error says what was
  /// written.
  package mutating func run() async throws(CommandFailure) -> Result {
    var problem = await sendAll()
    monitor.clear()
    try saveState()
    if problem == nil, monitor.isInterrupted { problem = CommandFailure("interrupted") }
    guard let problem else {
      return Result(loaded: ledger.acknowledged, skipped: skipped, bytes: bytes)
    }
    let advice =
      statePath == nil
      ? "it is safe to repeat the load"
      : "repeat the command to resume after record \(Figures.grouped(ledger.prefix.records))"
    throw CommandFailure(
      "\(problem.message); \(ledger.account); \(advice)", status: problem.status,
      cause: problem.cause)
  }

  /// What stopped it before the end of the input, if not the user.
  private mutating func sendAll() async -> CommandFailure? {
    let client = client
    var problem: CommandFailure?
    await withTaskGroup(of: (LoadRecord, ClientError?).self) { group in
      var next = read(&problem)
      while true {
        while let record = next, ledger.inFlight < inFlight, ledger.mayStart(record),
          !monitor.isInterrupted
        {
          ledger.start(record)
          group.addTask { (record, await Self.send(record, client)) }
          next = read(&problem)
        }
        guard let (record, error) = await group.next() else { break }
        if let error {
          ledger.fail(record, isUnknown: error.outcome == .unknown)
          problem = problem ?? Self.failure(record, error)
        } else {
          ledger.acknowledge(record)
          bytes += UInt64(record.bytes)
          do throws(CommandFailure) { try report() } catch { problem = problem ?? error }
        }
        // What is under way is waited for, so that it is known what was written.
        if problem != nil { next = nil }
      }
    }
    return problem
  }

  private mutating func read(_ problem: inout CommandFailure?) -> LoadRecord? {
    do throws(CommandFailure) { return try source.next() } catch {
      problem = error
      return nil
    }
  }

  /// Putting the same value again changes nothing but the revision.
  private static func send(_ record: LoadRecord, _ client: KeyValueClient) async -> ClientError? {
    do throws(ClientError) {
      try await client.put(record.key, record.value, ifUnknown: .sendAgain)
      return nil
    } catch {
      return error
    }
  }

  private static func failure(_ record: LoadRecord, _ error: ClientError)
    -> CommandFailure
  {
    CommandFailure(
      "record \(record.number + 1), \(EscapedText.string(record.key.prefix(60))): "
        + "\(error.code.rawValue): \(error.message)",
      status: CommandFailure.Status(error), cause: error.cause)
  }

  private mutating func report() throws(CommandFailure) {
    let count = ledger.acknowledged
    let share = source.size.map { Double(ledger.prefix.bytes) / Double(max(1, $0)) }
    let rate = Double(count) / max(0.001, (ContinuousClock.now - start) / .seconds(1))
    monitor.update(
      share: share, "\(Figures.grouped(count)) records  \(Figures.grouped(Int(rate)))/s")
    if ContinuousClock.now - saved > .seconds(1) {
      try saveState()
      saved = .now
    }
  }

  private func saveState() throws(CommandFailure) {
    guard let statePath else { return }
    try LoadState(cluster: cluster, prefix: ledger.prefix).write(statePath)
  }
}
