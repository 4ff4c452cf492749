internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Sends the records of an input with many requests in flight, and remembers how far it came.
struct Loader: ~Copyable {
  struct Result: Equatable {
    /// Acknowledged in this run.
    var loaded = 0
    /// Acknowledged by an earlier run, and skipped.
    var skipped = 0
    var bytes: UInt64 = 0
  }

  private let client: KeyValueClient
  private var source: RecordSource
  private let inFlight: Int
  private let cluster: ClusterID
  private let statePath: String?
  private var ledger: LoadLedger
  private var bar = ProgressBar()
  private let start = ContinuousClock.now
  private var saved = ContinuousClock.now
  private var bytes: UInt64 = 0
  private let skipped: Int

  /// Skips what `state` says was acknowledged.
  init(
    _ client: KeyValueClient, _ source: consuming RecordSource, inFlight: Int, cluster: ClusterID,
    statePath: String?, resuming state: LoadState?
  ) throws(CommandFailure) {
    if let state {
      guard state.cluster == cluster else {
        throw CommandFailure(
          "the state file belongs to cluster \(state.cluster), not to \(cluster): "
            + "delete it to load everything into this one")
      }
      try source.skip(to: state.prefix)
    }
    self.client = client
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
  mutating func run() async throws(CommandFailure) -> Result {
    var fault = await sendAll()
    bar.clear()
    try saveState()
    if fault == nil, Interruption.isRequested { fault = CommandFailure("interrupted") }
    guard let fault else {
      return Result(loaded: ledger.acknowledged, skipped: skipped, bytes: bytes)
    }
    let advice =
      statePath == nil
      ? "loading everything again changes nothing that was written"
      : "the same command goes on behind the first \(Figures.grouped(ledger.prefix.records))"
    throw CommandFailure("\(fault.message); \(ledger.account); \(advice)", status: fault.status)
  }

  /// What stopped it before the end of the input, if not the user.
  private mutating func sendAll() async -> CommandFailure? {
    let client = client
    var fault: CommandFailure?
    await withTaskGroup(of: (LoadRecord, ClientError?).self) { group in
      var next = read(&fault)
      while true {
        while let record = next, ledger.inFlight < inFlight, ledger.mayStart(record),
          !Interruption.isRequested
        {
          ledger.start(record)
          group.addTask { (record, await Self.send(record, client)) }
          next = read(&fault)
        }
        guard let (record, error) = await group.next() else { break }
        if let error {
          ledger.fail(record, isUnknown: error.outcome == .unknown)
          fault = fault ?? Self.failure(record, error)
        } else {
          ledger.acknowledge(record)
          bytes += UInt64(record.bytes)
          do throws(CommandFailure) { try report() } catch { fault = fault ?? error }
        }
        // What is under way is waited for, so that it is known what was written.
        if fault != nil { next = nil }
      }
    }
    return fault
  }

  private mutating func read(_ fault: inout CommandFailure?) -> LoadRecord? {
    do throws(CommandFailure) { return try source.next() } catch {
      fault = error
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

  private static func failure(_ record: LoadRecord, _ error: ClientError) -> CommandFailure {
    CommandFailure(
      "record \(record.number + 1), \(EscapedText.string(record.key.prefix(60))): "
        + "\(error.code.rawValue): \(error.message)",
      status: Departure.status(of: error))
  }

  private mutating func report() throws(CommandFailure) {
    let count = ledger.acknowledged
    let share = source.size.map { Double(ledger.prefix.bytes) / Double(max(1, $0)) }
    let rate = Double(count) / max(0.001, (ContinuousClock.now - start) / .seconds(1))
    bar.update(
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
