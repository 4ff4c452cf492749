package import AdminSupport
package import Backups
internal import Glibc
package import PosixStorage
package import RaftTypes

/// Point-in-time recovery: builds the state of one second from a backup directory.
package struct BackupDirectory {
  /// A store and its position in the log.
  package typealias State = BackupReader<PosixFileSystem>.State
  private typealias Reader = BackupReader<PosixFileSystem>

  private let directory: String
  private let at: LogTime?
  private let monitor: any ProgressMonitor

  /// - Parameter at: nil for the newest state.
  package init(_ directory: String, at: LogTime?, monitor: any ProgressMonitor) {
    self.directory = directory
    self.at = at
    self.monitor = monitor
  }

  /// The requested state; throws if the backups do not reach its time.
  /// - Parameter overwritesKeys: the state replaces live keys, so its last second must be complete.
  package func state(overwritesKeys: Bool) async throws -> State {
    let state = try await read()
    guard let known = state.completeUntil else { return state }
    let missing = state.missingUntil.map { "the files from that time to \($0.utc) are missing" }
    let epoch = state.hasLaterEpoch ? " of recovery epoch \(state.descriptor.cluster.epoch)" : ""
    let end = "the backups\(epoch) end at \(known.utc)"
    guard let at else {
      guard let missing else { return state }
      throw CommandFailure(
        "\(end): \(missing). Add them, or accept the loss with --at '\(known.utc)' (with "
          + "--prefix, an earlier time); nothing was changed")
    }
    // Their last second is known in part: enough to look at, not enough to overwrite keys with.
    guard !overwritesKeys, at.second == known.second else {
      let cause = missing ?? "\(directory) shows no evidence that later backups were made"
      let newest = missing == nil ? ", or leave out --at for the newest state" : ""
      throw CommandFailure("\(end): \(cause). Choose an earlier time\(newest); nothing was changed")
    }
    monitor.warn("\(end): later writes are not included")
    return state
  }

  private func read() async throws -> Reader.State {
    guard FileKind.of(directory) == .directory else {
      throw CommandFailure(
        "\(directory) is not a directory; to restore a single snapshot, use kvctl snapshot restore",
        status: .usage)
    }
    let reader = try await open()
    do throws(Reader.Fault) {
      return try reader.state(at: at) { name in
        let store = try? SnapshotSource("\(directory)/\(name)", monitor: monitor).load()
        if store == nil { monitor.warn("skipping corrupt file \(name)") }
        return store
      }
    } catch {
      throw CommandFailure(sentence(error))
    }
  }

  /// Lists the directory. A node that runs has not written its last seconds yet; if those are
  /// requested, waits for its next heartbeat.
  private func open() async throws -> Reader {
    let files = PosixFileSystem(root: directory, access: .readOnly)
    var reader = try Reader(files)
    guard let at else { return reader }
    let deadline = min(time_t(clamping: at.second), time(nil)) + Backups.Limits.logSeconds + 3
    var isWaiting = false
    // A node whose last heartbeat is long past is not going to write another.
    let lastSign = time_t(clamping: reader.lastHeartbeat?.second ?? 0)
    let isRunning = reader.lastHeartbeat == nil || time(nil) - lastSign < 120
    while isRunning, reader.lastHeartbeat?.second ?? 0 <= at.second, time(nil) < deadline {
      if !isWaiting { monitor.warn("waiting for the node to back up its log through \(at.utc)") }
      isWaiting = true
      try await Task.sleep(for: .milliseconds(500))
      reader = try Reader(files)
    }
    return reader
  }

  private func sentence(_ error: Reader.Fault) -> String {
    switch error {
    case .empty:
      "\(directory) contains no readable snapshot; specify the directory configured as backup.to"
    case .severalClusters:
      "\(directory) contains backups of several clusters (the cluster ID is the second part "
        + "of each file name); move each cluster's files to a separate directory"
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

extension LogTime {
  fileprivate var second: UInt64 { milliseconds / 1000 }
}
