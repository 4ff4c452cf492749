internal import Logging
internal import Replica
internal import WriteAheadLog

/// Runs `SnapshotTransferWorker` jobs and routes their results to the replica and the storage
/// thread.
///
/// Unchecked `Sendable`: only the transfer thread calls it.
final class SnapshotTransferRunner<Files: FileSystem & Sendable>: @unchecked Sendable {
  private var worker: SnapshotTransferWorker<Files>
  private let storage: StorageWorker<Files>
  private let mailbox: ReplicaMailbox
  private let log: Logger

  init(
    files: Files, storage: StorageWorker<Files>, mailbox: ReplicaMailbox, chunkBytes: Int,
    log: Logger, hasRoom: @escaping @Sendable () -> Bool = { true }
  ) {
    worker = SnapshotTransferWorker(files, chunkBytes: chunkBytes)
    worker.hasRoom = hasRoom
    self.storage = storage
    self.mailbox = mailbox
    self.log = log
  }

  func perform(_ job: SnapshotJob) {
    BackgroundThreadPriority.apply()
    let outcome = worker.perform(job)
    mailbox.post(outcome.inputs)
    if let (file, input) = outcome.adopted { storage.adopt(file, then: input) }
    if outcome.isDiskFull { storage.freeSpace() }
    if let warning = outcome.warning { log.warning("\(warning)") }
  }
}
