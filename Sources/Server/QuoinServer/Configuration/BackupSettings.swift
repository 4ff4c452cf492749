import Determinism
import NodeConfig
import Replica

/// Where this node keeps backups, and how many.
struct BackupSettings: Hashable, Sendable {
  let directory: String
  /// Seconds from one snapshot to the next.
  let every: UInt64
  let keep: Int
  /// An optional program that copies the directory off-site.
  var command: String?

  /// Returns nil if backups are not configured.
  static func read(_ values: ConfigurationValues) throws(ConfigurationError) -> BackupSettings? {
    let keys: [ConfigurationKey] = [.backupTo, .backupEvery, .backupKeep, .backupCommand]
    guard keys.contains(where: { values[$0] != nil }) else { return nil }
    let directory = try values.required(.backupTo)
    guard directory.hasPrefix("/") else {
      throw .invalidValue(.backupTo, directory, "an absolute path, such as /var/backups/quoin")
    }
    let (every, keep) = (values[.backupEvery] ?? "24h", values[.backupKeep] ?? "7")
    guard let span = HistoryRetentionLimit.age(every) else {
      throw .invalidValue(.backupEvery, every, "a duration such as 30m, 6h or 1d")
    }
    guard let count = Int(keep), count > 0 else {
      throw .invalidValue(.backupKeep, keep, "a number of snapshots, 1 or more")
    }
    let command = values[.backupCommand]
    if let command, !command.hasPrefix("/") {
      throw .invalidValue(.backupCommand, command, "the absolute path of a program")
    }
    return BackupSettings(
      directory: directory, every: span.milliseconds / 1000, keep: count, command: command)
  }
}
