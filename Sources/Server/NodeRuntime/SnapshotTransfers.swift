internal import Logging
internal import Replica
internal import WriteAheadLog

/// Carries out on a thread of its own what others need of this node's files, and collects the
/// snapshot that a leader sends.
///
/// Unchecked: only the moving thread calls it.
final class SnapshotTransfers<Files: FileSystem & Sendable>: @unchecked Sendable {
  private var mover: SnapshotMover<Files>
  private let storage: StorageWorker<Files>
  private let mailbox: Mailbox
  private let log: Logger

  init(
    files: Files, storage: StorageWorker<Files>, mailbox: Mailbox, chunkBytes: Int, log: Logger
  ) {
    mover = SnapshotMover(files, chunkBytes: chunkBytes)
    self.storage = storage
    self.mailbox = mailbox
    self.log = log
  }

  func perform(_ job: SnapshotJob) {
    BackgroundPriority.take()
    let outcome = mover.perform(job)
    mailbox.post(outcome.inputs)
    if let (file, input) = outcome.adopted { storage.adopt(file, then: input) }
    if outcome.lacksRoom { storage.makeRoom() }
    if let complaint = outcome.complaint { log.warning("\(complaint)") }
  }
}
