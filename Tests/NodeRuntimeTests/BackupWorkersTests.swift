import Backups
import BinaryCodec
import ClientProtocol
import Glibc
import KeyValueStore
import Logging
import NodeRuntime
import PosixStorage
import RaftTypes
import Replica
import TestTraits
import Testing
import WriteAheadLog

@Suite(
  "A backup directory is restorable, or reported as failing", .serialized, .realTime,
  .timeLimit(.minutes(1)))
final class BackupWorkersTests {
  enum BackupDamage: CaseIterable {
    case snapshot, middleLog, lastLog, everything
    case truncatedSnapshot, truncatedLog, corruptSnapshot, corruptLog, swappedLog
  }

  private static let cluster = ClusterID(0xab, epoch: 1)
  private let disk: FaultInjectingFileSystem
  private var workers: BackupWorkers<FaultInjectingFileSystem>
  private var store = Store()
  private var second: UInt64 = 1000

  init() throws {
    disk = try FaultInjectingFileSystem()
    workers = Self.workers(on: disk)
  }

  deinit { workers.stop(after: nil) {} }

  private static func workers(on disk: FaultInjectingFileSystem) -> BackupWorkers<
    FaultInjectingFileSystem
  > {
    let log = Logger(label: "backups") { _ in SwiftLogNoOpLogHandler() }
    return BackupWorkers(disk, of: NodeID(1), in: cluster, every: 86_400, keep: 3, log: log)
  }

  /// The batch of the next ten seconds.
  private func batch(writes: Int = 1, hash: UInt64? = nil) -> BackupBatch {
    second += 10
    let entries = (0..<writes).map { _ in
      let put = Put(key: Bytes("k\(store.appliedIndex.number)".utf8), value: Bytes("v".utf8))
      let entry = Entry(
        position: LogPosition(term: Term(1), index: store.appliedIndex.next),
        logTime: LogTime(milliseconds: second * 1000),
        payload: .command(Command(.put(put)).encoded()[...]))
      _ = store.apply(entry)
      return entry
    }
    let end = SnapshotDescriptor(
      position: LogPosition(term: Term(1), index: store.appliedIndex), logTime: store.appliedTime,
      membership: FaultInjectingFileSystem.membership, cluster: Self.cluster,
      stateHash: hash ?? store.stateHash)
    let now = LogTime(milliseconds: second * 1000)
    return BackupBatch(entries, end, store.view(), confirmed: now, canDecode: true, now: now)
  }

  private func run(_ count: Int = 1, writes: Int = 1, hash: UInt64? = nil) async throws {
    for _ in 0..<count {
      workers.submit(batch(writes: writes, hash: hash))
      while !workers.report.isIdle { try await Task.sleep(for: .milliseconds(1)) }
    }
  }

  private func stop(after last: BackupBatch?) async {
    await withCheckedContinuation { done in workers.stop(after: last) { done.resume() } }
  }

  private var isRestorable: Bool {
    let state = try? BackupReader(disk).state(at: nil) { try? SnapshotLoader.load($0, on: disk) }
    return state?.store.stateHash == store.stateHash
  }

  private func names(_ suffix: String) throws -> [String] {
    try disk.list("").filter { $0.hasSuffix(suffix) }.sorted()
  }

  private func inject(_ loss: BackupDamage) throws {
    let (snapshot, logs) = (try names(".snapshot")[0], try names(".log"))
    switch loss {
    case .snapshot: try disk.remove(snapshot)
    case .middleLog: try disk.remove(logs[1])
    case .lastLog: try disk.remove(logs[2])
    case .everything: for name in try names("") { try disk.remove(name) }
    case .truncatedSnapshot: try disk.open(snapshot).truncate(to: 140)
    case .truncatedLog: try disk.open(logs[1]).truncate(to: 0)
    case .corruptSnapshot, .corruptLog:
      let file = try disk.open(loss == .corruptLog ? logs[1] : snapshot)
      // Where the first chunk's frame begins, after the header and the chunk's lengths.
      var prefix = ByteReader(try file.read(4, at: 8))
      let header = try prefix.readUInt32()
      try file.write([0x55, 0xaa, 0x55], at: Int(header) + 16 + 12)
    case .swappedLog:
      let other = try disk.open(logs[0])
      try disk.open(logs[1]).write(try other.read(try other.size(), at: 0)[...], at: 0)
    }
    try #require(!isRestorable)
  }

  @Test(
    "a loss is reported until a new snapshot is written, when idle too",
    arguments: BackupDamage.allCases)
  func loss(_ loss: BackupDamage) async throws {
    try await run(4)
    #expect(isRestorable && workers.report.failure == nil)
    try inject(loss)
    disk.isFull = true
    try await run(2, writes: 0)
    #expect(workers.report.failure != nil)
    disk.isFull = false
    for _ in 0..<8 {
      try await run(writes: 0)
      #expect(isRestorable == (workers.report.failure == nil))
    }
    #expect(isRestorable)
  }

  @Test("a loss while the node was down is repaired", arguments: BackupDamage.allCases)
  func lossWhileDown(_ loss: BackupDamage) async throws {
    try await run(4)
    await stop(after: nil)
    try inject(loss)
    workers = Self.workers(on: disk)
    try await run(2)
    #expect(isRestorable && workers.report.failure == nil)
  }

  @Test("a restart on an intact directory writes no snapshot")
  func restart() async throws {
    try await run(3)
    await stop(after: batch())
    workers = Self.workers(on: disk)
    try await run(writes: 0)
    try await run(2)
    #expect(try isRestorable && names(".snapshot").count == 1 && names(".heartbeat").count == 1)
  }

  @Test("a stop closes the gap that a snapshot install has left")
  func gapAtStop() async throws {
    try await run(2)
    _ = batch(writes: 5)
    await stop(after: batch())
    #expect(isRestorable && workers.report.failure == nil)
  }

  @Test("a directory that is gone is reported, and filled once it is back")
  func gone() async throws {
    try await run(2)
    try removeDirectory()
    try await run(writes: 0)
    #expect(workers.report.failure?.contains("does not exist") == true)
    mkdir(disk.root, 0o700)
    try await run(writes: 0)
    #expect(isRestorable && workers.report.failure == nil)
  }

  private func removeDirectory() throws {
    for name in try names("") { try disk.remove(name) }
    try #require(rmdir(disk.root) == 0)
  }

  @Test("a snapshot that does not decode is a failure, and is not kept")
  func undecodable() async throws {
    try await run(hash: 1)
    #expect(workers.report.failure?.contains("cannot be decoded") == true)
    #expect(try names(".snapshot").isEmpty)
  }

  @Test("files that a diverged node has written are superseded")
  func diverged() async throws {
    try await run(2)
    try await run(hash: 1)
    workers.invalidateChain("diverged")
    try await run()
    #expect(isRestorable && workers.report.failure == nil)
  }

  @Test("files of another cluster are reported until they are moved away")
  func foreign() async throws {
    _ = try disk.create("1-cd.1-n1-1-2.snapshot")
    try await run(2)
    #expect(!isRestorable && workers.report.failure?.contains("cluster") == true)
    try disk.remove("1-cd.1-n1-1-2.snapshot")
    try await run()
    #expect(isRestorable && workers.report.failure == nil)
  }

  @Test("files of the same cluster ID that are ahead of its log are reported")
  func ahead() async throws {
    try await run(9)
    await stop(after: nil)
    (workers, store) = (Self.workers(on: disk), Store())
    try await run(2)
    #expect(workers.report.failure?.contains("earlier restore") == true)
    for name in try names("") { try disk.remove(name) }
    try await run()
    #expect(isRestorable && workers.report.failure == nil)
  }
}
