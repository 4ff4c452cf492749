package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Writes the records of an input with many concurrent requests and checkpoints its progress.
package struct BulkLoader: ~Copyable {
  /// The record and byte counts of a completed load.
  package struct Result: Equatable {
    /// The number of records acknowledged in this run.
    package var loaded = 0
    /// The number of records skipped because an earlier run wrote them.
    package var skipped = 0
    package var bytes: UInt64 = 0
    /// The number of records skipped because they had a lease.
    package var leased = 0
  }

  private let client: KeyValueClient
  private var source: InputRecordStream
  private let inFlight: Int
  private let cluster: ClusterID
  private let statePath: String?
  private var progress: LoadProgressTracker
  private let monitor: any ProgressMonitor
  private let start = ContinuousClock.now
  private var saved = ContinuousClock.now
  private var bytes: UInt64 = 0
  private let skipped: Int

  /// Creates a loader. It skips the records that an earlier load already wrote according to the
  /// checkpoint `state`.
  package init(
    _ client: KeyValueClient, _ source: consuming InputRecordStream, inFlight: Int,
    cluster: ClusterID,
    statePath: String?, resuming state: LoadCheckpoint?,
    monitor: any ProgressMonitor = NoOpProgressMonitor()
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
    progress = LoadProgressTracker(resumingAt: state?.prefix ?? InputPosition())
    skipped = progress.prefix.records
  }

  /// Loads until the input ends, a write fails permanently or the user interrupts. In every case,
  /// no request remains in flight and the state file is current. An error reports which records
  /// were written.
  package mutating func run() async throws(CommandFailure) -> Result {
    var problem = await sendAll()
    monitor.clear()
    try saveState()
    if problem == nil, monitor.isInterrupted { problem = CommandFailure("interrupted") }
    guard let problem else {
      return Result(
        loaded: progress.acknowledged, skipped: skipped, bytes: bytes, leased: source.leased)
    }
    let hint =
      statePath == nil
      ? "it is safe to repeat the load"
      : "repeat the command to resume after record \(NumberFormat.grouped(progress.prefix.records))"
    throw CommandFailure(
      "\(problem.message); \(progress.summary); \(hint)", status: problem.status,
      cause: problem.cause)
  }

  /// Returns the failure that stopped the load, or nil if it completed or was interrupted.
  private mutating func sendAll() async -> CommandFailure? {
    let client = client
    var problem: CommandFailure?
    await withTaskGroup(of: (LoadRecord, ClientError?).self) { group in
      var next = read(&problem)
      while true {
        while let record = next, progress.inFlight < inFlight, progress.mayStart(record),
          !monitor.isInterrupted
        {
          progress.start(record)
          group.addTask { (record, await Self.send(record, client)) }
          next = read(&problem)
        }
        guard let (record, error) = await group.next() else { break }
        if let error {
          progress.fail(record, isUnknown: error.outcome == .unknown)
          problem = problem ?? Self.failure(record, error)
        } else {
          progress.acknowledge(record)
          bytes += UInt64(record.bytes)
          do throws(CommandFailure) { try report() } catch { problem = problem ?? error }
        }
        // Stop sending, but wait for requests in flight so that the report is accurate.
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

  /// Retries are safe: putting the same value again changes only the revision.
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
    let count = progress.acknowledged
    let fraction = source.size.map { Double(progress.prefix.bytes) / Double(max(1, $0)) }
    let rate = Double(count) / max(0.001, (ContinuousClock.now - start) / .seconds(1))
    monitor.update(
      share: fraction,
      "\(NumberFormat.grouped(count)) records  \(NumberFormat.grouped(Int(rate)))/s")
    if ContinuousClock.now - saved > .seconds(1) {
      try saveState()
      saved = .now
    }
  }

  private func saveState() throws(CommandFailure) {
    guard let statePath else { return }
    try LoadCheckpoint(cluster: cluster, prefix: progress.prefix).write(statePath)
  }
}
