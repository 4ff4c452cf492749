internal import Backups
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica
internal import SimulatedStorage

/// A node's second disk, which holds `backup.to`. It outlives the process and the data disk.
final class BackupVolume {
  /// What backups must leave free if the volume counts as the data's.
  static let reserve = 16 << 10

  let disk: SimulatedDisk
  var random: SeededRandom
  /// Whether the backups are told that the data is on the same file system.
  let sharesDataDisk: Bool
  var hungUntil = Instant(nanoseconds: 0)
  /// When the current fault ends, or nil if there is none.
  var faultEnd: Instant?
  /// Whether the disk has lost power in the middle of an operation, and stays away.
  var isCutOff = false
  var process: BackupProcess?
  var inherited: InheritedBackups?
  /// The last committed index when each linearizable read began, by the node's wall clock.
  var committedAtRead: [LogTime: LogIndex] = [:]

  init(_ disk: SimulatedDisk, random: SeededRandom) {
    (self.disk, self.random) = (disk, random)
    sharesDataDisk = self.random.chance(1, in: 2)
  }
}

/// The production scheduler and job runners of one process, with queues in place of threads.
final class BackupProcess {
  var scheduler: BackupScheduler
  var runners: [BackupJob.Queue: BackupJobRunner<SimulatedDisk>] = [:]
  var jobs: [BackupJob.Queue: [BackupJob]] = [:]
  var lastConfirmation: Instant?
  /// The revision below which the node reports a rollback.
  var rollback: Revision?
  /// The last committed index that a checked heartbeat has vouched for.
  var coveredIndex = LogIndex.zero

  init(of node: SimulatedNode, on volume: BackupVolume, in cluster: ClusterID) {
    scheduler = BackupScheduler(
      of: node.id, start: node.process?.replica.backup?.0,
      snapshotInterval: [2, 5, 86_400].pick(&volume.random), keep: [1, 2, 7].pick(&volume.random),
      logSeconds: [1, 1, 3, Backups.Limits.logSeconds].pick(&volume.random))
    var host = BackupJobRunner<SimulatedDisk>.Host { [disk = volume.disk] in
      (try? SnapshotLoader.load($0, on: disk)) != nil
    }
    host.sharesDataDisk = { [shares = volume.sharesDataDisk] in shares }
    for queue in [BackupJob.Queue.log, .snapshot] {
      runners[queue] = BackupJobRunner(volume.disk, of: node.id, in: cluster, host: host)
    }
  }
}

/// What a backup volume held when a disaster struck.
struct InheritedBackups {
  let names: [String]
  /// The last second that restored, and its state hash.
  let end: (second: UInt64, hash: UInt64)?
  let isAfterRollback: Bool
  /// The first second of the new era, by every node's clock.
  let eraStart: UInt64
}
