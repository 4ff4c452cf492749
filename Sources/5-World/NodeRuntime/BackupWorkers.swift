package import Backups
internal import Glibc
package import KeyValueStore
package import RaftTypes
internal import Synchronization
package import WriteAheadLog

/// The two threads that write a node's backups: entries go on while a snapshot takes its minutes.
package final class BackupWorkers<Files: FileSystem & Sendable>: Sendable {
  /// How backups stand.
  package struct Report: Sendable {
    /// When the newest snapshot was begun, in seconds since 1970.
    package fileprivate(set) var made: UInt64 = 0
    /// Files that were written in this life.
    package fileprivate(set) var files = 0
    /// What went wrong last; a snapshot ends it.
    package fileprivate(set) var fault: String?
  }

  private struct State {
    /// Nil until the directory was read.
    var plan: BackupPlan?
    var waiting = 0
    var report = Report()
  }

  private typealias Job = @Sendable () -> Void

  private let writer: BackupWriter<Files>
  private let every: UInt64
  private let keep: Int
  private let state = Mutex(State())
  private let logs = thread("backup-log")
  private let snapshots = thread("backup-state")

  /// - Parameters:
  ///   - every: seconds from one snapshot to the next.
  ///   - keep: how many of them stay.
  package init(_ writer: BackupWriter<Files>, every: UInt64, keep: Int) {
    self.writer = writer
    self.every = every
    self.keep = keep
  }

  private static func thread(_ name: String) -> Worker<Job> {
    Worker(name) { jobs, _ in
      BackgroundPriority.take()
      for job in jobs { job() }
    }
  }

  /// Without the file's name, which is another each time, and without advice that is for a log.
  private static func words(_ error: any Error) -> String {
    switch (error as? FileFault).map(LogFault.file) ?? error as? LogFault {
    case .diskFull, .file(.noSpace): "the disk of backup.to is full"
    case .file(.notFound): "the directory of backup.to is not there: make it, for the node's user"
    case .file(.io(_, let operation, let code)):
      "\(operation) in backup.to: \(String(cString: strerror(code)))"
    case .damaged: "a file is not read back as it was written"
    case _: "\(error)"
    }
  }

  /// As of now.
  package var report: Report { state.withLock { $0.report } }

  /// Takes what was applied since the last call, and the state that it has led to.
  package func submit(_ entries: [Entry], _ end: SnapshotDescriptor, _ view: StoreView) {
    let hasRoom = state.withLock { state in
      guard state.waiting < Backups.Limits.waitingLogs else {
        state.report.fault = "its disk does not keep up"
        return false
      }
      state.waiting += 1
      return true
    }
    if hasRoom { logs.submit([{ self.write(entries, end, view) }]) }
  }

  /// Writes the entries that wait. Nobody waits for a snapshot: the next life begins it again.
  package func stop(_ done: @escaping @Sendable () -> Void) {
    snapshots.stop()
    logs.stop(done)
  }

  private func write(_ entries: [Entry], _ end: SnapshotDescriptor, _ view: StoreView) {
    defer { state.withLock { $0.waiting -= 1 } }
    let (now, index) = (BootClock.logTime().milliseconds / 1000, end.position.index)
    do {
      if state.withLock({ $0.plan == nil }) {
        let plan = BackupPlan(try writer.open(), every: every)
        state.withLock { ($0.plan, $0.report) = (plan, Report(made: plan.made)) }
      }
      let lacking = state.withLock { $0.plan?.lacking(of: entries, upTo: index) } ?? []
      try writer.write(lacking, end, now: now)
      if !lacking.isEmpty { state.withLock { $0.report.files += 1 } }
    } catch {
      state.withLock {
        $0.plan?.lostEntries()
        $0.report.fault = Self.words(error)
      }
    }
    guard state.withLock({ $0.plan?.beginSnapshot(at: index, now: now) }) == true else { return }
    snapshots.submit([{ self.write(view, end, now: now) }])
  }

  private func write(_ view: StoreView, _ descriptor: SnapshotDescriptor, now: UInt64) {
    var isWritten = false
    defer { state.withLock { $0.plan?.endSnapshot(begun: now, isWritten: isWritten) } }
    do {
      // No log waits for it, so it never hurries.
      try writer.write(view, descriptor, now: now, rest: Leisure.pacing(LogGrowth()))
      isWritten = true
      try writer.prune(keeping: keep)
      state.withLock { $0.report = Report(made: now, files: $0.report.files + 1) }
    } catch {
      state.withLock { $0.report.fault = Self.words(error) }
    }
  }
}
