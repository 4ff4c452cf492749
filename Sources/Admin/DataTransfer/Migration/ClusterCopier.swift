package import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Copies the keys and leases of an etcd cluster, optionally keeps replicating its changes, and
/// verifies the result.
package struct ClusterCopier: Sendable {
  private let source: EtcdGatewayClient
  private let writer: CopyWriter
  private let prunes: Bool
  private let monitor: any ProgressMonitor
  /// All of etcd's changes up to this revision have been written.
  private var revision: UInt64 = 0
  private var replicatedChanges = 0
  /// The value of `LeaseMirror.losses` at the start of the last complete reconciliation pass. If
  /// the counter has grown since, more copied leases were lost in the destination, and their keys
  /// must be copied again.
  private var repairedLosses = 0
  /// The last reported number of keys that exist in the destination but not in etcd. Used to avoid
  /// repeating the same warning.
  private var reportedExtras = 0

  private var leases: LeaseMirror { writer.leases }

  /// Checks that etcd is reachable, and raises the destination's revision far above etcd's.
  /// - Parameter prunes: whether to delete destination keys that etcd does not have, instead of
  ///   only reporting them.
  /// - Parameter overwrites: whether the destination's own keys and history may be lost.
  package init(
    from endpoint: Endpoint, encryption: ClientEncryption,
    login: EtcdGatewayClient.UserCredentials?,
    to client: KeyValueClient, prunes: Bool, overwrites: Bool, monitor: any ProgressMonitor
  ) async throws {
    source = EtcdGatewayClient(
      endpoint, deadline: .seconds(5), encryption: encryption, login: login)
    self.prunes = prunes
    self.monitor = monitor
    let newest: UInt64
    do throws(ClientError) { try await source.authenticate() } catch
      where error.code == .badRequest
    {
      throw CommandFailure(
        "etcd at \(endpoint) rejected --etcd-user: invalid user name or password, or "
          + "authentication is not enabled there", status: .usage)
    } catch {
      throw Self.unreachable(endpoint, error)
    }
    do throws(ClientError) {
      newest = try await source.page(from: [0], at: 0, limit: 1).revision
    } catch {
      guard error.code == .badRequest else { throw Self.unreachable(endpoint, error) }
      let hint =
        login == nil
        ? "If etcd has authentication enabled, specify --etcd-user; for TLS, specify --etcd-cacert"
        : "The user in --etcd-user needs read permission for every key"
      throw CommandFailure(
        "etcd at \(endpoint) rejected the request to read all keys. \(hint)", status: .usage)
    }
    // Refuse to prune existing keys if etcd has never stored a key: it is probably the wrong
    // cluster or has lost its data.
    if prunes, newest <= 1 {
      var keys = client.range(RangeQuery(range: .all)).makeAsyncIterator()
      guard try await keys.next() == nil else {
        throw CommandFailure(
          "etcd at \(endpoint) has never stored a key, so --prune would delete every key in this "
            + "cluster; check --from-etcd; nothing was changed", status: .usage)
      }
    }
    let raised = Self.revision(above: newest)
    let check = CopyOriginCheck(source: source, client: client)
    let own = overwrites ? [] : try await check.run(at: newest, raisingTo: raised)
    writer = CopyWriter(
      client: client, leases: LeaseMirror(source, client, replacesConflicts: prunes),
      protectedKeys: own)
    try await client.raiseRevision(to: raised)
  }

  private static func unreachable(_ endpoint: Endpoint, _ error: ClientError) -> CommandFailure {
    CommandFailure(
      "cannot connect to etcd at \(endpoint): \(error.message). etcd must be 3.4 or newer; "
        + "for TLS, specify --etcd-cacert, --etcd-cert and --etcd-key", status: .unavailable,
      cause: error.cause)
  }

  /// Returns the destination's starting revision: a multiple of `Limits.revisionGap` so far above
  /// `sourceRevision` that etcd cannot reach it during replication.
  private static func revision(above sourceRevision: UInt64) -> Revision {
    let step = Limits.revisionGap
    return Revision((min(sourceRevision, .max / 2) / step + 2) * step)
  }

  /// Copies all keys and leases, and returns once the copy is verified.
  /// - Parameters:
  ///   - following: whether to keep replicating etcd's changes until the user interrupts.
  ///   - report: called with a summary after each phase.
  package mutating func run(following: Bool, report: (String) throws -> Void) async throws {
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
      if following {
        try await follow(report)
        try await catchUp()
      }
      try await verify(isFinal: following, report)
    } catch let error as ClientError where error.code == .compacted {
      throw CommandFailure(
        "the copy is incomplete: a compaction discarded history that the import had yet to read "
          + "(\(error.message)); repeat the import, which skips the keys that are up to date")
    } catch let error as ClientError where [.connectionLost, .timeout].contains(error.code) {
      throw CommandFailure(
        "the copy is not verified (\(error.message)); repeat the import when both etcd and this "
          + "cluster respond", status: CommandFailure.Status(error))
    }
    guard following else { return }
    try report(
      "replicated \(NumberFormat.grouped(replicatedChanges)) changes; up to date with etcd "
        + "revision \(revision)"
    )
  }

  // MARK: Copying

  private mutating func copy(_ report: (String) throws -> Void) async throws {
    // Leases come first, so that an ID conflict is found before any key is written.
    try await leases.synchronize()
    revision = try await source.revision()
    let (pass, isComplete) = try await reconcile(isVerifying: false, isInterruptible: true)
    guard isComplete else {
      throw CommandFailure(
        "interrupted after \(NumberFormat.counted(pass.copied, "key")); repeat the import")
    }
    try report("copied \(NumberFormat.counted(pass.copied, "key")) as of etcd revision \(revision)")
    try reportExtras(of: pass, report)
    try Self.checkSizes(pass)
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
    of pass: EtcdKeyReconciler, _ report: (String) throws -> Void
  ) throws {
    defer { reportedExtras = pass.extra.count }
    guard pass.extra.count > 0 else { return }
    let keys = "\(NumberFormat.counted(pass.extra.count, "key")) that etcd does not have"
    if prunes {
      try report("deleted \(keys): \(pass.extra.text)")
    } else if pass.extra.count != reportedExtras {
      monitor.warn(
        "kept \(keys): \(pass.extra.text); to delete such keys, repeat the import with --prune")
    }
  }

  /// Throws if the pass skipped any oversized keys. This is checked only after the whole pass, so
  /// that one run reports all such keys.
  private static func checkSizes(_ pass: EtcdKeyReconciler) throws(CommandFailure) {
    guard pass.oversized > 0 else { return }
    throw CommandFailure(
      "the copy is incomplete: skipped \(NumberFormat.counted(pass.oversized, "key")) over the "
        + "size limits; shorten or delete each in etcd, and repeat the import")
  }

  // MARK: Continuous replication

  /// Replicates changes and leases until the user interrupts.
  private mutating func follow(_ report: (String) throws -> Void) async throws {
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
  /// etcd watch must be reopened afterwards.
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

  /// Copies the remaining changes up to etcd's current revision.
  private mutating func catchUp() async throws {
    let target = try await source.revision()
    monitor.warn("finishing at etcd revision \(target); press Ctrl-C again to abort")
    try await Self.readChanges(of: source, after: revision, through: target) { try await apply($0) }
    monitor.clear()
  }

  private mutating func apply(_ batch: EtcdWatchBuffer.ChangeBatch) async throws {
    // Oversized keys are skipped. Verification fails if one still exists at the end.
    for case .put(let item) in batch.changes {
      if let rejection = item.sizeViolation { monitor.warn("skipped \(rejection)") }
    }
    try await writer.write(batch.changes)
    replicatedChanges += batch.changes.count
    revision = max(revision, batch.revision)
    monitor.update(
      share: nil, "\(NumberFormat.grouped(replicatedChanges)) changes, to revision \(revision)")
  }

  private static func readChanges(
    of source: EtcdGatewayClient, after start: UInt64, through target: UInt64,
    _ body: (EtcdWatchBuffer.ChangeBatch) async throws -> Void
  ) async throws {
    guard start <= target else {
      throw CommandFailure(
        "etcd's revision went back from \(start) to \(target), so it was restored or replaced; "
          + "check --from-etcd, and repeat the import")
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
            "etcd is at revision \(target), but sends no changes after revision \(reached); check "
              + "its health, and repeat the import", status: .unavailable)
        }
      }
    }
  }

  // MARK: Verifying

  /// Compares the destination with etcd and repairs any differences. Repeats until a pass finds no
  /// difference and no copied lease is lost during that pass.
  /// - Parameter isFinal: whether etcd's clients are supposed to have stopped, in which case a
  ///   newer write in etcd is an error.
  private mutating func verify(isFinal: Bool, _ report: (String) throws -> Void) async throws {
    var cause = ""
    for attempt in 0..<Limits.copyAttempts {
      let losses = await leases.losses
      try await leases.synchronize(comparingTTLs: attempt == 0)
      let (pass, isComplete) = try await reconcile(isVerifying: true, isInterruptible: !isFinal)
      guard isComplete else {
        throw CommandFailure("interrupted before the copy was verified; repeat the import")
      }
      try reportExtras(of: pass, report)
      try Self.checkSizes(pass)
      if isFinal { try await checkNoLaterWrites() }
      // Renew all copied leases to detect lost ones. Doing so last also gives the lease holders a
      // full TTL to switch to the new cluster.
      try await leases.renewAll()
      if pass.different.count > 0 {
        cause = "\(pass.different.text) still differed from etcd"
      } else if await leases.losses != losses {
        cause = "copied leases still expired or were revoked"
      } else {
        let count = await leases.count
        return try report(
          "verified \(NumberFormat.counted(pass.copied, "key")) and "
            + "\(NumberFormat.counted(count, "lease"))"
        )
      }
    }
    throw CommandFailure(
      "the copy is incomplete: after \(Limits.copyAttempts) repairs, \(cause); check that this "
        + "cluster is healthy and that no other client writes to it, and repeat the import")
  }

  /// Throws if etcd has changed since `revision`, other than by deleting the keys of expired
  /// leases. Such deletions are expected, because stopped clients no longer renew their leases, and
  /// the copied leases will expire too.
  private func checkNoLaterWrites() async throws {
    let newest = try await source.revision()
    let failure = CommandFailure(
      "etcd is \(NumberFormat.counted(newest - min(newest, revision), "revision")) ahead: a "
        + "client is still writing to it; stop that client, and repeat the import")
    try await Self.readChanges(of: source, after: revision, through: newest) { batch in
      let isExpiry = try await batch.changes.concurrentMap { [source, writer] change -> Bool in
        guard case .delete(let key) = change else { return false }
        guard let present = try await writer.client.get(key) else { return true }
        guard let lease = present.lease else { return false }
        return try await source.timeToLive(of: lease.number) == nil
      }
      guard !isExpiry.contains(false) else { throw failure }
    }
  }
}
