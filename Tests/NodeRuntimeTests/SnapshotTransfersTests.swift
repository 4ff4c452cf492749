import Determinism
import Glibc
import Logging
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing
import WriteAheadLog

@testable import NodeRuntime

@Suite("Outgoing snapshot transfers", .serialized, .realTime, .timeLimit(.minutes(1)))
struct SnapshotTransfersTests {
  private static let chunkBytes = 64 << 10
  private static let descriptor = SnapshotDescriptor(
    position: LogPosition(term: Term(1), index: LogIndex(300)), logTime: .zero,
    membership: FaultInjectingFileSystem.membership, cluster: ClusterID(1, epoch: 1), stateHash: 7)

  // Writes a snapshot of several chunks, and creates the storage worker that transfers require.
  private func written(
    on disk: FaultInjectingFileSystem, _ recorder: MailboxRecorder
  ) throws -> (SnapshotFile, StorageWorker<FaultInjectingFileSystem>) {
    let options = LogOptions(segmentSize: 1 << 16, reserveSize: 0, spareLimit: 1)
    let log = try disk.newLog(options)
    var random = SeededRandom(seed: 1)
    var writer = try SnapshotWriter(disk, Self.descriptor)
    for _ in 0..<300 {
      try writer.append((0..<1024).map { _ in UInt8(truncatingIfNeeded: random.next()) }[...])
    }
    return (try writer.finish(), StorageWorker(log, on: disk, mailbox: recorder.mailbox))
  }

  private func isOpen(_ path: String, on disk: FaultInjectingFileSystem) -> Bool {
    OpenFiles.descriptorCount(of: "\(disk.root)/\(path)") > 0
  }

  @Test("a fully sent snapshot is closed and not read again")
  func sentWhole() async throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let (file, storage) = try written(on: disk, recorder)
    let transfers = SnapshotTransferRunner(
      files: disk, storage: storage, mailbox: recorder.mailbox, chunkBytes: Self.chunkBytes,
      log: Logger(label: "test"))
    let worker = WorkerThread<SnapshotJob>("test") { jobs, _ in
      for job in jobs { transfers.perform(job) }
    }
    func send(from offset: Int) async {
      let before = recorder.chunks.count
      let send = SnapshotSendRequest(
        to: NodeID(2), snapshot: Self.descriptor, offset: UInt64(offset))
      worker.submit([.send(send)])
      #expect(await recorder.waitUntil { $0.chunks.count == before + 1 }, "from \(offset)")
    }
    for offset in stride(from: 0, to: file.size, by: Self.chunkBytes) {
      await send(from: offset)
      #expect(isOpen(file.path, on: disk))
    }
    #expect(recorder.chunks.reduce(0) { $0 + $1.bytes.count } == file.size)
    await send(from: file.size)
    #expect(recorder.chunks.last?.bytes.isEmpty == true)
    #expect(!isOpen(file.path, on: disk))
    // A retry while the follower installs the snapshot must not read the file, so this corruption
    // goes unnoticed.
    let stored = try disk.open(file.path)
    let byte = try stored.read(1, at: file.size / 2)
    try stored.write([byte[0] ^ 1][...], at: file.size / 2)
    await send(from: file.size)
    #expect(recorder.chunks.last?.bytes.isEmpty == true)
    await withCheckedContinuation { ended in worker.stop { ended.resume() } }
    await withCheckedContinuation { ended in storage.stop { ended.resume() } }
  }

  @Test("a snapshot is closed after a client downloads it")
  func downloaded() throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let (file, storage) = try written(on: disk, recorder)
    let reader = SnapshotDownloadReader(files: disk)
    var reached = 0
    while reached < file.size {
      let chunk = try #require(
        reader.chunk(Self.descriptor.position, at: UInt64(reached), Self.chunkBytes))
      reached += chunk.bytes.count
      #expect(isOpen(file.path, on: disk) == (reached < file.size))
    }
    storage.stop {}
  }
}
