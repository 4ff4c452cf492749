package import Backups
internal import Glibc
import Glibc
internal import ProcessSupport
package import RaftTypes
internal import Replica
internal import Synchronization
package import WriteAheadLog

/// The two threads that run the jobs of a node's `BackupScheduler`.
package final class BackupWorkers<Files: FileSystem & Sendable>: Sendable {
  private typealias Runner = BackupJobRunner<Files>
  private typealias Work = (job: BackupJob?, done: @Sendable (BackupJob.Outcome) -> Void)

  private let logs: WorkerThread<Work>
  private let snapshots: WorkerThread<Work>

  package static var wallClock: LogTime { LogTime(milliseconds: BootClock.wallTime / 1_000_000) }

  /// - Parameters:
  ///   - paths: The backup directory, and the node's data directory.
  ///   - makeDirectory: Called at once, on a thread that may hang.
  package init(
    _ files: Files, paths: (backups: String, data: String), of node: NodeID, in cluster: ClusterID,
    makeDirectory: @escaping @Sendable () -> Void
  ) {
    func thread(_ name: String) -> WorkerThread<Work> {
      let runner = Mutex<Runner?>(nil)
      return WorkerThread(name, mayHang: true) { batch, worker in
        BackgroundThreadPriority.apply()
        for (job, done) in batch {
          guard let job else {
            makeDirectory()
            continue
          }
          let outcome = runner.withLock { runner in
            var current =
              runner ?? Runner(files, of: node, in: cluster, host: Self.host(files, paths))
            defer { runner = current }
            return current.run(job)
          }
          // The event loop may be gone by the time that a hung job returns.
          if !worker.isStopping { done(outcome) }
        }
      }
    }
    logs = thread("backup-log")
    snapshots = thread("backup-state")
    logs.submit([(nil, { _ in })])
  }

  /// - Parameter done: Called on the job's thread.
  package func run(_ job: BackupJob, _ done: @escaping @Sendable (BackupJob.Outcome) -> Void) {
    (job.queue == .log ? logs : snapshots).submit([(job, done)])
  }

  package func stop() {
    logs.stop()
    snapshots.stop()
  }

  private static func host(_ files: Files, _ paths: (backups: String, data: String)) -> Runner.Host
  {
    var host = Runner.Host { (try? SnapshotLoader.load($0, on: files)) != nil }
    host.sharesDataDisk = { shareSpace(paths.backups, paths.data) }
    host.freeInodes = {
      var status = statvfs()
      let hasLimit = statvfs(paths.backups, &status) == 0 && status.f_files > 0
      return hasLimit ? Int(clamping: status.f_favail) : .max
    }
    // The log growth counter stays at zero, so that the work is always throttled. Unlike a Raft
    // snapshot, a backup does not hold up log compaction and so never needs to speed up.
    host.throttle = { BackgroundThrottle.pacing(LogGrowthCounter()) }
    host.describeErrno = { String(cString: strerror($0)) }
    return host
  }

  /// Whether two directories draw on the same free space. Bind mounts keep the device number.
  /// Btrfs subvolumes, ZFS datasets and overlays do not, but report the same free space.
  private static func shareSpace(_ first: String, _ second: String) -> Bool {
    var (one, other, oneSpace, otherSpace) = (stat(), stat(), statvfs(), statvfs())
    guard stat(first, &one) == 0, stat(second, &other) == 0, statvfs(first, &oneSpace) == 0,
      statvfs(second, &otherSpace) == 0
    else { return false }
    let free = [oneSpace, otherSpace].map { Double($0.f_bavail) * Double($0.f_frsize) }
    return one.st_dev == other.st_dev || abs(free[0] - free[1]) <= Limits.sameFreeSpaceBytes
  }
}

/// Lowers the scheduling priority of background threads in favor of those that serve clients.
enum BackgroundThreadPriority {
  /// Lowers the calling thread's priority. On Linux the nice value is per thread (setpriority(2),
  /// NOTES).
  static func apply() { _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10) }
}
