package import RaftTypes
package import WriteAheadLog

/// Performs the jobs of one `BackupJob.Queue` in a node's backup directory. Its calls may block.
package struct BackupJobRunner<Files: FileSystem> {
  /// What the jobs need from the machine, apart from files.
  package struct Host {
    /// Whether the directory is on the file system of the node's data.
    package var sharesDataDisk: () -> Bool = { false }
    package var freeInodes: () -> Int = { .max }
    /// Whether the state in the named snapshot file can be loaded.
    package var canDecode: (String) -> Bool
    /// Returns a function that is called with the size of each chunk of one job, and may sleep.
    package var throttle: () -> (Int) -> Void = { { _ in } }
    package var describeErrno: (Int32) -> String = { "error \($0)" }

    package init(canDecode: @escaping (String) -> Bool) { self.canDecode = canDecode }
  }

  private let files: Files
  private let host: Host
  private let writer: BackupWriter<Files>
  private var verifier: BackupVerifier<Files>

  package init(_ files: Files, of node: NodeID, in cluster: ClusterID, host: Host) {
    (self.files, self.host) = (files, host)
    writer = BackupWriter(files, of: node, in: cluster)
    verifier = BackupVerifier(files)
  }

  package mutating func run(_ job: BackupJob) -> BackupJob.Outcome {
    do { return try perform(job) } catch let finding as BackupVerifier<Files>.VerificationError {
      let file = finding.file
      if case .damaged(let damage) = finding.error {
        return .damaged(file, cause: "\(file.name) is corrupt: \(damage.finding)", isCorrupt: true)
      }
      let isMissing = finding.error == .file(.notFound(path: file.name))
      let detail = isMissing ? " is missing" : ": \(cause(finding.error))"
      return .damaged(file, cause: file.name + detail, isCorrupt: false)
    } catch {
      let error = (error as? FileSystemError).map(LogError.file) ?? error as? LogError
      let failedEarly = if case .file(let cause)? = error { cause.shortage == nil } else { false }
      return .failed(cause: error.map(cause) ?? Self.reserveReached, wasCostly: !failedEarly)
    }
  }

  private struct ReserveReached: Error {}

  private static var reserveReached: String {
    "backups have stopped, to leave room for the data on the same disk; free up space, or move "
      + "backup.to to another disk"
  }

  private mutating func perform(_ job: BackupJob) throws -> BackupJob.Outcome {
    switch job {
    case .open(let interval): return try writer.open(snapshotInterval: interval)
    case .compareHeartbeat(let snapshot, let time):
      if BackupFreshnessRecord(snapshot.heartbeat, in: files)?.time != time {
        return .heartbeatDiffers
      }
    case .markRollback(let marker): try writer.mark(marker)
    case .makeRoom(let bytes, let reserve, let retention):
      // Query the free space even if it is not needed. While a snapshot is being written, this may
      // be the only call that detects a hung backup directory.
      let free = try files.freeSpace()
      guard host.sharesDataDisk() else { return .done }
      try makeRoom(for: reserve + bytes, retention)
      if free / 2 < reserve { return .crowded(room: max(free - reserve, reserve / 16)) }
    case .writeLog(let entries, let end, let createdAt):
      return try writer.write(entries, end, now: createdAt).map { .wrote($0) } ?? .done
    case .probe(let chain): try verifier.probe(chain)
    case .writeHeartbeat(let end, let time, let snapshot):
      try writer.writeHeartbeat(end, at: time, after: snapshot)
    case .writeSnapshot(let state, let createdAt, let retention):
      let (throttle, isShared) = (host.throttle(), host.sharesDataDisk())
      let file = try writer.write(state.view, state.end, now: createdAt) { bytes in
        if isShared { try makeRoom(for: state.reserve + bytes, retention) }
        throttle(bytes)
      } canDecode: {
        !state.canDecode || host.canDecode($0)
      }
      return .wrote(file)
    case .scrub(let chain): try verifier.scrub(chain, throttle: host.throttle())
    case .prune(let keep, let retention):
      try writer.prune(retention) { _ in keep }
      guard let other = try writer.foreignCluster() else { return .done }
      return .failed(
        cause: "backup.to also has backups of cluster \(other), so a restore may need --cluster or "
          + "return that cluster's data: move them to a separate directory", wasCostly: false)
    }
    return .done
  }

  /// Deletes the oldest chains until `bytes` are free, or throws once only the newest is left.
  private func makeRoom(for bytes: Int, _ retention: BackupJob.Retention) throws {
    while try files.freeSpace() < bytes || host.freeInodes() < Limits.reservedInodes,
      host.sharesDataDisk()
    {
      guard try writer.prune(retention, keeping: { $0 - 1 }) else { throw ReserveReached() }
    }
  }

  /// Describes `error` for the backup status. Omits the file name, which changes on every attempt,
  /// and advice that applies only to the Raft log.
  private func cause(_ error: LogError) -> String {
    if let shortage = error.shortage {
      return shortage == .bytes
        ? "the backup disk (backup.to) is full; free up space on it"
        : "the backup disk (backup.to): \(shortage); \(shortage.remedy)"
    }
    if case .file(.notFound) = error {
      return "the backup directory (backup.to) does not exist; create it and make it writable by "
        + "the node's user"
    }
    if case .file(.io(_, let operation, let code)) = error {
      return "\(operation) in backup.to: \(host.describeErrno(code))"
    }
    guard case .damaged(let damage) = error else { return "\(error)" }
    return "a new backup file failed verification: \(damage.finding)"
  }
}
