internal import KeyValueStore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

/// Simulates a process's two snapshot threads: one writes local snapshots, and one runs the
/// production code for snapshot transfers.
final class SimulatedSnapshotWorker {
  enum JobQueue: CaseIterable { case writing, transferring }

  typealias Outcome = SnapshotTransferWorker<SimulatedDisk>.Outcome

  private let disk: SimulatedDisk
  private var transferWorker: SnapshotTransferWorker<SimulatedDisk>
  private var writing: [SnapshotJob] = []
  private var transferring: [SnapshotJob] = []
  private var busy: [JobQueue] = []
  /// How much this node has stored of the last snapshot that it was sent.
  private(set) var incoming: (position: LogPosition, bytes: UInt64)?

  init(_ disk: SimulatedDisk, chunkBytes: Int) {
    self.disk = disk
    transferWorker = SnapshotTransferWorker(disk, chunkBytes: chunkBytes)
  }

  /// Adds a job to one of two queues: snapshot writes or transfers. If that queue was idle, starts
  /// the job and returns the queue. Returns nil if the job must wait.
  func submit(_ job: SnapshotJob) -> JobQueue? {
    switch job {
    case .write:
      writing.append(job)
      return begin(.writing)
    case .send, .store, .invalidate, .repair, .readLog, .readChunk:
      transferring.append(job)
      return begin(.transferring)
    }
  }

  func isBusy(_ queue: JobQueue) -> Bool { busy.contains(queue) }

  /// Performs the queue's oldest job once its simulated duration has elapsed.
  func complete(_ queue: JobQueue) -> (Outcome, next: JobQueue?) {
    busy.removeAll { $0 == queue }
    let job =
      switch queue {
      case .writing: writing.removeFirst()
      case .transferring: transferring.removeFirst()
      }
    let outcome = perform(job)
    for case .chunkStored(let position, let bytes?) in outcome.inputs {
      incoming = (position, bytes)
    }
    return (outcome, begin(queue))
  }

  private func begin(_ queue: JobQueue) -> JobQueue? {
    let isEmpty =
      switch queue {
      case .writing: writing.isEmpty
      case .transferring: transferring.isEmpty
      }
    guard !isEmpty, !busy.contains(queue) else { return nil }
    busy.append(queue)
    return queue
  }

  private func perform(_ job: SnapshotJob) -> Outcome {
    guard case .write(let descriptor, let view) = job else { return transferWorker.perform(job) }
    var outcome = Outcome()
    do throws(LogError) {
      var writer = try SnapshotWriter(disk, descriptor)
      for chunk in SnapshotEncoder(view) { try writer.append(chunk[...]) }
      let file = try writer.finish()
      outcome.adopted = (file, .snapshotWritten(descriptor, bytes: UInt64(file.size)))
    } catch {
      if error.shortage != nil { outcome.isDiskFull = true }
      outcome.inputs.append(.snapshotFailed(descriptor.position, cause: error.shortage))
    }
    return outcome
  }
}
