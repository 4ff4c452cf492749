package import AdminSupport
package import Backups
internal import ClientProtocol
internal import Determinism
internal import Glibc
internal import KeyValueStore
package import PosixStorage
package import RaftTypes
internal import WriteAheadLog

/// Point-in-time recovery: rebuilds the state as of a given second from a backup directory.
package struct BackupDirectory {
  /// A store and its position in the log.
  package typealias State = BackupReader<PosixFileSystem>.RestoredState
  private typealias Reader = BackupReader<PosixFileSystem>

  private let directory: String
  private let at: LogTime?
  private let cluster: BackupSelector?
  private let monitor: any ProgressMonitor

  /// - Parameters:
  ///   - at: The point in time to restore, or nil for the newest state.
  ///   - cluster: The cluster to restore, or nil to select the only one whose backups contain data.
  package init(
    _ directory: String, at: LogTime?, cluster: BackupSelector? = nil,
    monitor: any ProgressMonitor
  ) {
    self.directory = directory
    self.at = at
    self.cluster = cluster
    self.monitor = monitor
  }

  /// Rebuilds the state at the requested time. Throws if the backups do not cover that time.
  /// - Parameter overwritesKeys: Whether the result will overwrite live keys. If so, the backups
  ///   must cover the whole requested second.
  package func state(overwritesKeys: Bool) async throws -> State {
    let state = try await read(overwritesKeys: overwritesKeys)
    guard let known = state.completeUntil else { return state }
    let missing = state.missingUntil.map { "the files from that time to \($0.utc) are missing" }
    let epoch = state.hasLaterEpoch ? " of recovery epoch \(state.descriptor.cluster.epoch)" : ""
    let end = "the backups\(epoch) end at \(known.utc)"
    guard let at else {
      guard let missing else {
        if state.hasLaterEpoch {
          monitor.warn("\(end); a later epoch has no snapshot, so its writes are not included")
        }
        return state
      }
      throw CommandFailure(
        "\(end): \(missing). Add them, or accept the loss with --at '\(known.utc)' (with "
          + "--prefix, an earlier time); nothing was changed")
    }
    // The backups may lack some writes from the last second that they cover. Restoring to that
    // second is allowed for inspection, but not for overwriting live keys.
    guard !overwritesKeys, at.second == known.second else {
      let cause = missing ?? "\(directory) shows no evidence that later backups were made"
      let newest = missing == nil ? ", or leave out --at for the newest state" : ""
      throw CommandFailure("\(end): \(cause). Choose an earlier time\(newest); nothing was changed")
    }
    monitor.warn("\(end): later writes are not included")
    return state
  }

  /// Returns the last backed-up membership of each recovery epoch (the generation that a disaster
  /// recovery starts) of `cluster`. The requested restore time does not affect the result.
  func newestMemberships(of cluster: ClusterID) throws -> [Membership] {
    try Reader(files).newestMemberships(of: cluster)
  }

  private func read(overwritesKeys: Bool) async throws -> Reader.RestoredState {
    guard access(directory, R_OK | X_OK) == 0 else {
      throw CommandFailure("cannot read \(directory): permission denied; run as its owner, or root")
    }
    let reader = try await open(try choose(maySkip: !overwritesKeys))
    let state: Reader.RestoredState
    do throws(Reader.RestoreError) { state = try reader.state(at: at, load: load) } catch {
      throw CommandFailure(message(error))
    }
    let epoch = state.descriptor.cluster
    guard let earlier = reader.earlierEpoch(outliving: epoch) else { return state }
    throw CommandFailure(
      "\(directory) has backups of recovery \(epoch.epochText), and newer ones of recovery "
        + "\(earlier.epochText), as after a drill. Choose one with --cluster ID.EPOCH, the second "
        + "part of its file names; nothing was changed")
  }

  private var files: PosixFileSystem { PosixFileSystem(root: directory, access: .readOnly) }

  private func load(_ name: String) -> Store? {
    let store = try? SnapshotSource("\(directory)/\(name)", monitor: monitor).load()
    if store == nil { monitor.warn("skipping corrupt file \(name)") }
    return store
  }

  /// Selects the cluster to restore, skipping clusters with nothing to restore. After a data loss,
  /// a new empty cluster may have written backups to the same directory.
  /// - Parameter maySkip: False to require an explicit choice, because a wrong guess would
  ///   overwrite live keys.
  private func choose(maySkip: Bool) throws -> BackupSelector? {
    let matching = try Reader(files, only: cluster).histories
    guard matching.count > 1 else {
      guard let cluster, matching.isEmpty else { return cluster }
      throw CommandFailure(
        "\(directory) has no backups of cluster \(cluster); the cluster ID is the second part of "
          + "each file name", status: .usage)
    }
    let readers = try matching.map { (cluster: $0, reader: try Reader(files, only: $0)) }
    let reasons = readers.map { maySkip ? reasonToSkip($0.reader) : nil }
    guard reasons.count(where: { $0 == nil }) == 1, let chosen = reasons.firstIndex(of: nil) else {
      let list = readers.map { cluster, reader in
        "\(cluster)"
          + (reader.period.map { " (\($0.lowerBound.utc) to \($0.upperBound.utc))" } ?? "")
      }
      throw CommandFailure(
        "\(directory) contains backups of several clusters: \(list.joined(separator: ", ")). "
          + "Choose one with --cluster, or save its state with kvctl restore \(directory) "
          + "--cluster ID --file FILE and restore that file")
    }
    for case (let other, let reason?) in zip(matching, reasons) {
      monitor.warn(
        "using the backups of cluster \(matching[chosen]), not those of cluster \(other), "
          + "which \(reason)")
    }
    return matching[chosen]
  }

  /// Returns why a cluster's backups contain nothing to restore, or nil if they may contain data.
  private func reasonToSkip(_ reader: Reader) -> String? {
    do throws(Reader.RestoreError) {
      let state = try reader.state(at: at, load: load)
      let isUnused = state.store.isUnused && state.missingUntil == nil
      return isUnused && !state.hasLaterEpoch ? "had never stored a key" : nil
    } catch {
      guard case .tooEarly(let oldest) = error else { return nil }
      return "begin only at \(oldest.utc)"
    }
  }

  /// Opens the backups. A running node backs up its log with a delay of several seconds. If the
  /// restore time is very recent, this therefore waits until the node next writes a heartbeat to
  /// the backup directory.
  private func open(_ cluster: BackupSelector?) async throws -> Reader {
    var reader = try Reader(files, only: cluster)
    guard let at else { return reader }
    let deadline = min(time_t(clamping: at.second), time(nil)) + Backups.Limits.logSeconds + 3
    var isWaiting = false
    // If the last backup heartbeat is over two minutes old, assume that the node has stopped, and
    // do not wait.
    let lastHeartbeatTime = time_t(clamping: reader.lastHeartbeat?.second ?? 0)
    let isRunning = reader.lastHeartbeat == nil || time(nil) - lastHeartbeatTime < 120
    while isRunning, reader.lastHeartbeat?.second ?? 0 <= at.second, time(nil) < deadline {
      if !isWaiting { monitor.warn("waiting for the node to back up its log through \(at.utc)") }
      isWaiting = true
      try await Task.sleep(for: .milliseconds(500))
      reader = try Reader(files, only: cluster)
    }
    return reader
  }

  private func message(_ error: Reader.RestoreError) -> String {
    switch error {
    case .empty:
      "\(directory) contains no readable snapshot; specify the directory configured as backup.to"
    case .severalClusters:
      "\(directory) contains backups of several clusters (the cluster ID is the second part "
        + "of each file name); choose one with --cluster"
    case .unreadable(let cause):
      "cannot read a file in \(directory): \(cause); correct this, or move the file away to "
        + "restore without it"
    case .tooEarly(let oldest): "the backups begin at \(oldest.utc): choose a later time"
    case .gap(let after, let until):
      "the backups have a gap from \(after.utc) \(until.map { "to \($0.utc)" } ?? "on"): "
        + "choose another time with --at, or copy another node's backup files into the directory"
    case .damaged(let name):
      """
      \(name) is corrupt or was written by a newer version; use another copy of it, or choose \
      another time
      """
    }
  }
}

extension Store {
  /// Whether the store has never held a key and has no service addresses, users or roles. The root
  /// user and role are ignored, because a secure cluster is created with them.
  fileprivate var isUnused: Bool {
    let accounts = rights(for: .cluster)
    let names = accounts.users.map(\.name) + accounts.roles.map(\.name)
    return revision == Store().revision && services.entries.isEmpty
      && names.allSatisfy { $0 == AuthChange.root }
  }
}

extension LogTime {
  fileprivate var second: UInt64 { milliseconds / 1000 }
}
