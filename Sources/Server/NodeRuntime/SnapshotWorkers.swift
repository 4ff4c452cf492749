package import KeyValueStore
package import Logging
package import RaftTypes
package import Replica
package import WriteAheadLog

/// The snapshot threads: one writes local snapshots, one handles transfers, and one scrubs files at
/// rest. They are separate so that they block neither each other nor the log.
package final class SnapshotWorkers<Files: FileSystem & Sendable>: Sendable {
  private let writeThread: WorkerThread<WriteJob>
  private let transferThread: WorkerThread<TransferJob>
  private let scrubThread: WorkerThread<Void>

  private enum WriteJob: Sendable {
    case regular(SnapshotDescriptor, StoreView)
    case shutdown(SnapshotDescriptor, StoreView)
  }

  private enum TransferJob: Sendable {
    case job(SnapshotJob)
    case read(LogPosition, at: UInt64, Int, @Sendable (SnapshotDownloadChunk?) -> Void)
  }

  /// - Parameter chunkBytes: The maximum snapshot bytes per message.
  package init(
    on files: Files, storage: StorageWorker<Files>, mailbox: ReplicaMailbox, chunkBytes: Int,
    log: Logger, hasRoom: @escaping @Sendable () -> Bool = { true }
  ) {
    let writer = LocalSnapshotWriter(files: files, storage: storage, mailbox: mailbox, log: log)
    writeThread = WorkerThread("snapshot-write") { jobs, worker in
      for job in jobs {
        switch job {
        case .regular(let snapshot, let view):
          writer.perform(snapshot, view) { worker.isStopping }
        case .shutdown(let snapshot, let view): writer.writeAtShutdown(snapshot, view)
        }
      }
    }
    let transfers = SnapshotTransferRunner(
      files: files, storage: storage, mailbox: mailbox, chunkBytes: chunkBytes, log: log,
      hasRoom: hasRoom)
    let downloads = SnapshotDownloadReader(files: files)
    let scrubber = DiskScrubber(files: files, mailbox: mailbox, log: log)
    scrubThread = WorkerThread("scrub") { _, worker in scrubber.run { worker.isStopping } }
    transferThread = WorkerThread("snapshot-move") { jobs, _ in
      for job in jobs {
        switch job {
        case .job(let job): transfers.perform(job)
        case .read(let position, let offset, let count, let completion):
          BackgroundThreadPriority.apply()
          completion(downloads.chunk(position, at: offset, count))
        }
      }
    }
  }

  /// Starts periodic background verification of snapshots and log segments.
  package func startScrubbing() { scrubThread.submit([()]) }

  /// Dispatches each job to its thread. Results arrive through the mailbox.
  package func submit(_ jobs: [SnapshotJob]) {
    for job in jobs {
      switch job {
      case .write(let snapshot, let view): writeThread.submit([.regular(snapshot, view)])
      case .send, .store, .invalidate, .repair, .readLog, .readChunk:
        transferThread.submit([.job(job)])
      }
    }
  }

  /// Reads part of a local snapshot file for a client.
  /// - Parameters:
  ///   - count: The maximum number of bytes.
  ///   - completion: Called once on the transfer thread, with nil if the file is missing or
  ///     unreadable. Not called after `stop`.
  package func read(
    _ position: LogPosition, at offset: UInt64, _ count: Int,
    _ completion: @escaping @Sendable (SnapshotDownloadChunk?) -> Void
  ) {
    transferThread.submit([.read(position, at: offset, count, completion)])
  }

  /// Stops the threads after their queued jobs, abandoning a snapshot write in progress.
  ///
  /// - Parameters:
  ///   - last: A shutdown snapshot to write before `done`, at full speed and with a timeout.
  ///   - done: Called on the write thread.
  package func stop(
    writing last: (SnapshotDescriptor, StoreView)? = nil,
    _ done: @escaping @Sendable () -> Void = {}
  ) {
    scrubThread.stop()
    if let last { writeThread.submit([.shutdown(last.0, last.1)]) }
    writeThread.stop(done)
    transferThread.stop()
  }
}
