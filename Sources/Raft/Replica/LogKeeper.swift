internal import RaftCore
package import RaftTypes
package import WriteAheadLog

/// What storage is asked to do.
package enum StorageTask: Sendable {
  case job(StorageJob)
  /// Make a finished snapshot file known to the log; then the replica hears of it.
  case adopt(SnapshotFile, then: ReplicaInput)
  /// What `LogKeeper.orderSpare` asked for was carried out, or was not.
  case ended(SpareOrder, isDone: Bool)
  /// A snapshot found no room: the log gives up what it need not have.
  case makeRoom
}

/// What storage does with the tasks that came together: all log writes share one sync, and nothing
/// waits for a log write that finds no room but the log writes behind it.
///
/// It neither sleeps nor posts: a thread does that for a node, an agenda for a simulated one.
package struct LogKeeper<Files: FileSystem> {
  private let log: WriteAheadLog<Files>
  /// Log writes that found no room, in order.
  private var waiting: [StorageTask] = []
  /// The disk has no room, here or for a write that waits: try again soon, also without new tasks.
  package private(set) var isFull = false
  /// After one the log takes nothing more, and the process has to end.
  package private(set) var fault: LogFault?
  /// The newest log write that was appended, and the newest that is durable.
  package private(set) var appended: UInt64 = 0
  package private(set) var synced: UInt64 = 0
  /// Bytes of entries that were appended.
  package private(set) var appendedBytes = 0
  private var reportedBytes = 0
  private var isSpareOrdered = false
  private var hasOrderFailed = false
  private var answers: [ReplicaInput] = []

  /// Bytes by which the log must have changed before its size is reported again: an eighth, so that
  /// a young log has a size, too, and a large one at most a mebibyte.
  private var reportStep: Int { min(1 << 20, max(1, reportedBytes / 8)) }

  /// - Parameter log: used by nobody else from now on.
  package init(_ log: WriteAheadLog<Files>) { self.log = log }

  /// Where the log certainly ends on the disk.
  package var durable: LogPosition { log.durable }
  /// The newest snapshot that the log knows.
  package var snapshot: LogPosition? { log.snapshots.first?.descriptor.position }

  /// Does what can be done now, the log writes that waited first.
  ///
  /// - Returns: what the replica must hear; with a `fault` what was done before it.
  package mutating func perform(_ tasks: [StorageTask]) -> [ReplicaInput] {
    guard fault == nil else { return [] }
    do throws(LogFault) {
      try carryOut(waiting.isEmpty ? tasks : waiting + tasks)
      let isSettled = try sync() && waiting.isEmpty
      if isFull == isSettled {
        isFull = !isSettled
        answers.append(.diskFull(isFull))
      }
    } catch {
      fault = error
    }
    defer { answers = [] }
    return answers
  }

  /// A spare segment that should be made, or removed, beside the log. What failed is ordered again
  /// with the next write, not at once.
  package mutating func orderSpare() -> SpareOrder? {
    defer { hasOrderFailed = false }
    guard !isSpareOrdered, !hasOrderFailed, let order = log.orderSpare() else { return nil }
    isSpareOrdered = true
    return order
  }

  private mutating func carryOut(_ tasks: [StorageTask]) throws(LogFault) {
    waiting = []
    for task in tasks {
      switch task {
      case .job(.log(let write)):
        // `||` would lose the error's type.
        let isDone = waiting.isEmpty ? try append(write) : false
        if !isDone { waiting.append(task) }
      case .job(.ballot(let ballot)):
        try log.saveBallot(ballot)
        answers.append(.ballotSaved(ballot))
      case .job(.compact(let index)): try log.compact(through: index)
      case .job(.restore(let entries)): try restore(entries)
      case .adopt(let snapshot, let input):
        try log.adopt(snapshot)
        answers.append(input)
      case .ended(let order, let isDone):
        isSpareOrdered = false
        log.ended(order, isDone: isDone)
        hasOrderFailed = !isDone
      case .makeRoom: log.makeRoom()
      }
    }
  }

  /// - Returns: false when there is no room; then nothing was changed.
  private mutating func append(_ write: LogWrite) throws(LogFault) -> Bool {
    do throws(LogFault) {
      switch write.change {
      case .append(let entries):
        try log.append(entries)
        appendedBytes += entries.reduce(0) { $0 + $1.weight }
      case .fill(let entries): try log.fill(entries)
      case .reset(let snapshot): try log.reset(to: snapshot)
      }
    } catch {
      if case .diskFull = error { return false }
      throw error
    }
    precondition(write.sequence > appended, "LogKeeper: write \(write.sequence) after \(appended)")
    appended = write.sequence
    return true
  }

  /// Without room the damage stays as it is; the node's next life finds it again.
  private func restore(_ entries: [Entry]) throws(LogFault) {
    do throws(LogFault) {
      try log.restore(entries)
    } catch {
      guard case .diskFull = error else { throw error }
    }
  }

  /// - Returns: false when the disk is full.
  private mutating func sync() throws(LogFault) -> Bool {
    let before = log.durable
    do throws(LogFault) {
      let durable = try log.sync()
      if appended > 0, durable != before || synced < appended {
        synced = appended
        answers.append(.logSynced(LogCompletion(sequence: appended, position: durable)))
      }
    } catch {
      if case .diskFull = error { return false }
      throw error
    }
    if abs(log.sizeOnDisk - reportedBytes) >= reportStep {
      reportedBytes = log.sizeOnDisk
      answers.append(.diskUsage(bytes: UInt64(reportedBytes)))
    }
    return true
  }
}
