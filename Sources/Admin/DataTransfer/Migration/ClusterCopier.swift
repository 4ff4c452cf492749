package import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
package import KeyValueClient
internal import RaftTypes

/// Copies the keys, leases, roles and users of etcd to Quoin or of Quoin to etcd, optionally keeps
/// replicating changes, and verifies the result. It reads both clusters through etcd's API.
package struct ClusterCopier: Sendable {
  /// Where the copy goes, and what it may change there.
  package struct Options: Sendable {
    package var isExport = false
    /// Whether to delete destination keys that the source lacks, instead of only reporting them.
    package var prunes = false
    /// Whether the destination's own keys and history may be lost.
    package var overwrites = false
    package var copiesUsers = true

    package init() {}
  }

  private let source: EtcdGatewayClient
  private let writer: CopyWriter
  private let prunes: Bool
  private let monitor: any ProgressMonitor
  /// The destination's revision before the first write. It must stay ahead of the source's.
  private let firstRevision: UInt64
  private var accounts: AccountCopier?
  /// All of the source's changes up to this revision have been written.
  private var revision: UInt64 = 0
  private var replicatedChanges = 0
  /// The value of `LeaseMirror.losses` at the start of the last complete reconciliation pass. If
  /// the counter has grown since, more copied leases were lost in the destination, and their keys
  /// must be copied again.
  private var repairedLosses = 0
  /// The last reported number of keys that exist in the destination only. Used to avoid
  /// repeating the same warning.
  private var reportedExtras = 0

  private var leases: LeaseMirror { writer.leases }
  private var destination: CopyDestination { writer.destination }
  private var from: String { destination.sourceName }
  private var again: String { "repeat the \(destination.command)" }

  /// Checks that etcd is reachable, and that the destination's revision is far above the source's.
  /// An import raises it.
  package init(
    etcd: EtcdGatewayClient, quoin: KeyValueClient, _ options: Options,
    monitor: any ProgressMonitor
  ) async throws {
    let source = options.isExport ? EtcdGatewayClient(quoin) : etcd
    let destination = options.isExport ? CopyDestination(etcd: etcd) : CopyDestination(quoin: quoin)
    let etcdRevision = try await Self.connect(to: etcd)
    // Quoin's own API explains a missing permission better than etcd's.
    _ = try await quoin.page(RangeQuery(range: .all, limit: 1))
    let newest = options.isExport ? try await source.revision() : etcdRevision
    let raised = Self.revision(above: newest)
    if options.isExport, etcdRevision < newest + Limits.exportRevisionMargin {
      throw Self.revisionTooLow(etcdRevision, for: newest)
    }
    // Refuse to prune existing keys if the source has never stored a key: it is probably the wrong
    // cluster or has lost its data.
    if options.prunes, newest <= 1,
      try await !destination.api.page(from: [0], at: 0, limit: 1).items.isEmpty
    {
      throw CommandFailure(
        "\(destination.sourceName) at \(source.endpoint) has never stored a key, so --prune would "
          + "delete every key in \(destination.name); check \(destination.sourceOption); nothing "
          + "was changed", status: .usage)
    }
    let check = CopyOriginCheck(source: source, destination: destination)
    let own = options.overwrites ? [] : try await check.run(at: newest, raisingTo: raised)
    try await destination.quoin?.raiseRevision(to: Revision(raised))
    self.source = source
    self.monitor = monitor
    prunes = options.prunes
    firstRevision = options.isExport ? etcdRevision : raised
    let leases = LeaseMirror(source, destination, replacesConflicts: options.prunes)
    writer = CopyWriter(destination: destination, leases: leases, protectedKeys: own)
    if options.copiesUsers {
      accounts = AccountCopier(source, destination, quoin: quoin, monitor: monitor)
    }
  }

  /// Logs in, and returns etcd's revision.
  private static func connect(to etcd: EtcdGatewayClient) async throws -> UInt64 {
    var hint = "invalid user name or password, or authentication is not enabled there"
    var rejected = "--etcd-user:"
    do throws(ClientError) {
      hint =
        try await etcd.authenticate() == nil
        ? "If etcd has authentication enabled, specify --etcd-user; for TLS, specify --etcd-cacert"
        : "The user in --etcd-user needs read permission for every key"
      rejected = "the request to read all keys."
      return try await etcd.page(from: [0], at: 0, limit: 1).revision
    } catch {
      if error.code == .badRequest || error.code == .permissionDenied {
        throw CommandFailure(
          "etcd at \(etcd.endpoint) rejected \(rejected) \(hint)", status: .usage)
      }
      throw CommandFailure(
        "cannot connect to etcd at \(etcd.endpoint): \(error.message). etcd must be 3.4 or newer; "
          + "for TLS, specify --etcd-cacert, --etcd-cert and --etcd-key", status: .unavailable,
        cause: error.cause)
    }
  }

  /// Returns the destination's starting revision: a multiple of `Limits.revisionGap` so far above
  /// `sourceRevision` that the source cannot reach it during replication.
  private static func revision(above sourceRevision: UInt64) -> UInt64 {
    (min(sourceRevision, .max / 2) / Limits.revisionGap + 2) * Limits.revisionGap
  }

  private static func revisionTooLow(_ etcd: UInt64, for quoin: UInt64) -> CommandFailure {
    CommandFailure(
      "etcd's revision \(etcd) is not safely above Quoin's \(quoin), so clients could see "
        + "revisions go down. Run `etcdctl snapshot save etcd.db` and stop etcd. On each member, "
        + "run `etcdutl snapshot restore etcd.db --bump-revision \(revision(above: quoin)) "
        + "--mark-compacted` with a new --data-dir and the member's cluster options. Then start "
        + "etcd on those directories, and repeat the export", status: .usage)
  }

  /// Copies everything, and returns once the copy is verified.
  /// - Parameters:
  ///   - following: whether to keep replicating the source's changes until the user interrupts.
  ///   - report: called with a summary after each phase.
  package mutating func run(following: Bool, report: (CopyReport) throws -> Void) async throws {
    let renewing = Task { [leases, monitor] in try await leases.renewContinuously(monitor: monitor)
    }
    defer { renewing.cancel() }
    // After the first Ctrl-C, stop intercepting the signal, so that a second Ctrl-C terminates the
    // process even while a write is being retried.
    let watching = Task { [monitor] in
      while !monitor.isInterrupted { try await Task.sleep(for: .milliseconds(100)) }
      monitor.stopPolling()
    }
    defer { watching.cancel() }
    do {
      try await copy(report)
      try await accounts?.run(report)
      if following {
        try await follow(report)
        try await catchUp()
        try await accounts?.run(report)
      }
      try await verify(isFinal: following, report)
    } catch let error as ClientError where error.code == .compacted {
      throw CommandFailure(
        "the copy is incomplete: a compaction discarded history that was yet to be read "
          + "(\(error.message)); \(again), which skips the keys that are up to date")
    } catch let error as ClientError where error.retryable || error.outcome == .unknown {
      throw CommandFailure(
        "the copy is not verified (\(error.message)); \(again) when both etcd and this cluster "
          + "respond", status: CommandFailure.Status(error))
    } catch let error as ClientError where error.code == .permissionDenied {
      throw CommandFailure(
        "the copy is incomplete (\(error.message)); \(again) as a user who may read and write all "
          + "keys")
    }
    guard following else { return }
    try report(
      CopyReport(
        "replicated \(NumberFormat.grouped(replicatedChanges)) changes; up to date with \(from) "
          + "revision \(revision)", event: "replicated"
      ) {
        $0.member("changes", UInt64(replicatedChanges))
        $0.member("revision", revision)
      })
  }

  // MARK: Copying

  private mutating func copy(_ report: (CopyReport) throws -> Void) async throws {
    // Leases come first, so that an ID conflict is found before any key is written.
    try await leases.synchronize()
    revision = try await source.revision()
    let (pass, isComplete) = try await reconcile(isVerifying: false, isInterruptible: true)
    guard isComplete else {
      throw CommandFailure(
        "interrupted after \(NumberFormat.counted(pass.copied, "key")); \(again)")
    }
    try report(
      CopyReport(
        "copied \(NumberFormat.counted(pass.copied, "key")) as of \(from) revision \(revision)",
        event: "copied"
      ) {
        $0.member("keys", UInt64(pass.copied))
        $0.member("revision", revision)
      })
    try reportExtras(of: pass, report)
    try checkSizes(pass)
  }

  private mutating func reconcile(
    isVerifying: Bool, isInterruptible: Bool
  ) async throws -> (pass: EtcdKeyReconciler, isComplete: Bool) {
    let losses = await leases.losses
    var pass = EtcdKeyReconciler(
      source, at: revision, to: writer, prunes: prunes, isVerifying: isVerifying, monitor: monitor)
    let isComplete = try await pass.run { [monitor] in isInterruptible && monitor.isInterrupted }
    if isComplete { repairedLosses = losses }
    return (pass, isComplete)
  }

  private mutating func reportExtras(
    of pass: EtcdKeyReconciler, _ report: (CopyReport) throws -> Void
  ) throws {
    defer { reportedExtras = pass.extra.count }
    guard pass.extra.count > 0 else { return }
    let keys = "\(NumberFormat.counted(pass.extra.count, "key")) that \(from) does not have"
    if prunes {
      try report(
        CopyReport("deleted \(keys): \(pass.extra.text)", event: "deleted") {
          $0.member("keys", UInt64(pass.extra.count))
        })
    } else if pass.extra.count != reportedExtras {
      monitor.warn(
        "kept \(keys): \(pass.extra.text); to delete such keys, \(again) with --prune")
    }
  }

  /// Throws if the pass skipped any oversized keys. This is checked only after the whole pass, so
  /// that one run reports all such keys.
  private func checkSizes(_ pass: EtcdKeyReconciler) throws(CommandFailure) {
    guard pass.oversized > 0 else { return }
    throw CommandFailure(
      "the copy is incomplete: skipped \(NumberFormat.counted(pass.oversized, "key")) over the "
        + "size limits; shorten or delete each in \(from), and \(again)")
  }

  // MARK: Continuous replication

  /// Replicates changes and leases until the user interrupts.
  private mutating func follow(_ report: (CopyReport) throws -> Void) async throws {
    var failedAt: UInt64?
    while !monitor.isInterrupted {
      do {
        if await leases.losses != repairedLosses {
          let (pass, isComplete) = try await reconcile(isVerifying: true, isInterruptible: true)
          if isComplete || prunes { try reportExtras(of: pass, report) }
        }
        try await replicateUntilLeaseIsLost()
      } catch let error as ClientError where error.retryable {
        if failedAt != revision { monitor.warn("retrying: \(error.message)") }
        failedAt = revision
        try await Task.sleep(for: .milliseconds(500))
      }
    }
    monitor.clear()
  }

  /// Replicates changes until the user interrupts or a copied lease is lost in the destination. The
  /// repair after such a loss resets the destination's keys to their state at `revision`, so the
  /// watch must be reopened afterwards.
  private mutating func replicateUntilLeaseIsLost() async throws {
    var nextLeaseSync = ContinuousClock.now
    try await EtcdWatchBuffer.reading(source, after: revision) { buffer in
      // Keep replicating changes for a minimum time before stopping to repair lost leases, so that
      // frequent lease losses cannot starve replication.
      let earliestRepair = ContinuousClock.now + Limits.leaseListInterval
      while !monitor.isInterrupted {
        if let batch = try await buffer.next() { try await apply(batch) }
        let start = ContinuousClock.now
        if start >= earliestRepair, await leases.losses != repairedLosses { return }
        guard start >= nextLeaseSync else { continue }
        try await leases.synchronize()
        // Wait at least four times as long as the lease synchronization took, so that most of the
        // time goes to replicating changes even with very many leases.
        nextLeaseSync = .now + max(Limits.leaseListInterval, (.now - start) * 4)
      }
    }
  }

  /// Copies the remaining changes up to the source's current revision.
  private mutating func catchUp() async throws {
    let target = try await source.revision()
    monitor.warn("finishing at \(from) revision \(target); press Ctrl-C again to abort")
    let reader = self
    try await reader.readChanges(through: target) { try await apply($0) }
    monitor.clear()
  }

  private mutating func apply(_ batch: EtcdWatchBuffer.ChangeBatch) async throws {
    // Oversized keys are skipped. Verification fails if one still exists at the end.
    for case .put(let item) in batch.changes {
      if let rejection = item.sizeViolation { monitor.warn("skipped \(rejection)") }
    }
    try await writer.write(batch.withoutSupersededUpdates, areEvents: true)
    replicatedChanges += batch.changes.count
    revision = max(revision, batch.revision)
    monitor.update(
      share: nil, "\(NumberFormat.grouped(replicatedChanges)) changes, to revision \(revision)")
  }

  /// Passes the source's changes after `revision` to `body`.
  private func readChanges(
    through target: UInt64, _ body: (EtcdWatchBuffer.ChangeBatch) async throws -> Void
  ) async throws {
    let start = revision
    guard start <= target else {
      throw CommandFailure(
        "\(from)'s revision went back from \(start) to \(target), so it was restored or replaced; "
          + "check \(destination.sourceOption), and \(again)")
    }
    guard start < target else { return }
    try await EtcdWatchBuffer.reading(source, after: start) { buffer in
      var (reached, deadline) = (start, ContinuousClock.now + Limits.watchStallTimeout)
      while reached < target {
        if let batch = try await buffer.next() {
          try await body(batch)
          reached = max(reached, batch.revision)
          deadline = .now + Limits.watchStallTimeout
        }
        guard ContinuousClock.now < deadline else {
          throw CommandFailure(
            "\(from) is at revision \(target), but sends no changes after revision \(reached); "
              + "check its health, and \(again)", status: .unavailable)
        }
      }
    }
  }

  // MARK: Verifying

  /// Compares the destination with the source and repairs it. Repeats until a pass finds no
  /// difference and no copied lease is lost during that pass.
  /// - Parameter isFinal: whether the source's clients are supposed to have stopped, in which case
  ///   a newer write there is an error.
  private mutating func verify(isFinal: Bool, _ report: (CopyReport) throws -> Void) async throws {
    if destination.isEtcd, revision >= firstRevision {
      throw Self.revisionTooLow(firstRevision, for: revision)
    }
    var cause = ""
    for attempt in 0..<Limits.copyAttempts {
      let losses = await leases.losses
      try await leases.synchronize(comparingTTLs: attempt == 0)
      let (pass, isComplete) = try await reconcile(isVerifying: true, isInterruptible: !isFinal)
      guard isComplete else {
        throw CommandFailure("interrupted before the copy was verified; \(again)")
      }
      try reportExtras(of: pass, report)
      try checkSizes(pass)
      if isFinal { try await checkNoLaterWrites() }
      // Renew all copied leases to detect lost ones. Doing so last also gives the lease holders a
      // full TTL to switch to the new cluster.
      try await leases.renewAll()
      if pass.different.count > 0 {
        cause = "\(pass.different.text) still differed from \(from)"
      } else if await leases.losses != losses {
        cause = "copied leases still expired or were revoked"
      } else {
        let count = await leases.count
        return try report(
          CopyReport(
            "verified \(NumberFormat.counted(pass.copied, "key")) and "
              + "\(NumberFormat.counted(count, "lease"))", event: "verified"
          ) {
            $0.member("keys", UInt64(pass.copied))
            $0.member("leases", UInt64(count))
          })
      }
    }
    throw CommandFailure(
      "the copy is incomplete: after \(Limits.copyAttempts) repairs, \(cause); check that "
        + "\(destination.name) is healthy and that no other client writes to it, and \(again)")
  }

  /// Throws if the source has changed since `revision`, other than by deleting the keys of expired
  /// leases. Such deletions are expected, because stopped clients no longer renew their leases, and
  /// the copied leases will expire too.
  private func checkNoLaterWrites() async throws {
    let newest = try await source.revision()
    let failure = CommandFailure(
      "\(from) is \(NumberFormat.counted(newest - min(newest, revision), "revision")) ahead: a "
        + "client is still writing to it; stop that client, and \(again)")
    try await readChanges(through: newest) { batch in
      let isExpiry = try await batch.changes.concurrentMap { [source, destination] change -> Bool in
        guard case .delete(let key) = change else { return false }
        guard let present = try await destination.api.item(key) else { return true }
        guard let lease = present.leaseID else { return false }
        return try await source.lease(lease) == nil
      }
      guard !isExpiry.contains(false) else { throw failure }
    }
  }
}
