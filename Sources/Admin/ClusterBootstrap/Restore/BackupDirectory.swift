package import AdminSupport
package import Backups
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
    guard access(directory, R_OK | X_OK) == 0 else {
      throw CommandFailure("cannot read \(directory): permission denied; run as its owner, or root")
    }
    let restorer = BackupRestorer(
      files, named: directory, at: at, overwritesKeys: overwritesKeys, load: load,
      formatTime: \.utc, warn: monitor.warn)
    do {
      let reader = try await open(try restorer.choose(cluster))
      return try restorer.state(from: reader)
    } catch let rejection as BackupRestorer<PosixFileSystem>.Rejection {
      throw CommandFailure(rejection.message, status: rejection.isUsageError ? .usage : .failed)
    }
  }

  /// Returns the last backed-up membership of each recovery epoch (the generation that a disaster
  /// recovery starts) of `cluster`. The requested restore time does not affect the result.
  func newestMemberships(of cluster: ClusterID) throws -> [Membership] {
    try Reader(files).newestMemberships(of: cluster)
  }

  private var files: PosixFileSystem { PosixFileSystem(root: directory, access: .readOnly) }

  private func load(_ name: String) throws(NewerFormatError) -> Store? {
    do { return try SnapshotSource("\(directory)/\(name)", monitor: monitor).load() } catch {
      if let error = error as? LogError, let newer = NewerFormatError(error) { throw newer }
      monitor.warn("skipping corrupt file \(name)")
      return nil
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
}

extension LogTime {
  fileprivate var second: UInt64 { milliseconds / 1000 }
}
