import RaftCore
import Replica
import WriteAheadLog

/// A synchronous replacement for the storage thread. All log writes of a batch share one sync.
final class InMemoryStorage {
  private let log: WriteAheadLog<InMemoryFileSystem>
  private var jobs: [StorageJob] = []
  private var sequence: UInt64 = 0

  init(_ log: WriteAheadLog<InMemoryFileSystem>) { self.log = log }

  var isIdle: Bool { jobs.isEmpty }

  func submit(_ jobs: [StorageJob]) { self.jobs += jobs }

  /// Performs all submitted jobs and returns their completions as replica inputs.
  func perform() throws(LogError) -> [ReplicaInput] {
    guard !jobs.isEmpty else { return [] }
    var responses: [ReplicaInput] = []
    let group = jobs
    jobs = []
    let before = sequence
    for job in group {
      switch job {
      case .hardState(let hardState):
        try log.saveBallot(hardState)
        responses.append(.hardStateSaved(hardState))
      case .compact(let index): try log.compact(through: index)
      case .restore(let entries): try log.restore(entries)
      case .rewrite: break
      case .log(let write):
        switch write.change {
        case .append(let entries): try log.append(entries)
        case .fill(let entries): try log.fill(entries)
        case .reset(let snapshot): try log.reset(to: snapshot)
        }
        sequence = write.sequence
      }
    }
    let durable = try log.sync()
    if sequence > before {
      responses.append(.logSynced(LogWriteCompletion(sequence: sequence, position: durable)))
    }
    return responses
  }
}
