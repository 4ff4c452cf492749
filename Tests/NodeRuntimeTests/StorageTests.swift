import NIOConcurrencyHelpers
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing
import WriteAheadLog

@testable import NodeRuntime

/// Records the messages that a storage thread sends to the event loop.
final class MailboxRecorder: Sendable {
  private let inputs = NIOLockedValueBox<[ReplicaInput]>([])
  private let failures = NIOLockedValueBox<[String]>([])

  var mailbox: ReplicaMailbox {
    ReplicaMailbox(
      deliver: { arrived in self.inputs.withLockedValue { $0 += arrived } },
      failed: { reason in self.failures.withLockedValue { $0.append(reason) } })
  }

  var failed: [String] { failures.withLockedValue { $0 } }
  var syncs: [LogWriteCompletion] {
    inputs.withLockedValue { $0 }.compactMap {
      if case .logSynced(let sync) = $0 { sync } else { nil }
    }
  }
  var chunks: [SnapshotChunk] {
    inputs.withLockedValue { $0 }.compactMap {
      if case .chunkRead(let chunk, _) = $0 { chunk } else { nil }
    }
  }
  var hardStates: [HardState] {
    inputs.withLockedValue { $0 }.compactMap {
      if case .hardStateSaved(let hardState) = $0 { hardState } else { nil }
    }
  }
  var diskFullReports: [Bool] {
    inputs.withLockedValue { $0 }.compactMap {
      if case .diskFull(let full, _) = $0 { full } else { nil }
    }
  }

  /// Polls until `condition` holds. Returns false after 30 seconds.
  func waitUntil(_ condition: (MailboxRecorder) -> Bool) async -> Bool {
    let end = ContinuousClock.now + .seconds(30)
    while !condition(self) {
      guard ContinuousClock.now < end else { return false }
      try? await Task.sleep(for: .milliseconds(5))
    }
    return true
  }
}

@Suite("The storage thread", .serialized, .realTime, .timeLimit(.minutes(1)))
struct StorageTests {
  private static let options = LogOptions(segmentSize: 1 << 16, reserveSize: 0, spareLimit: 1)
  private let identity = DiskIdentity(
    cluster: ClusterID(1, epoch: 1), node: NodeID(1), incarnation: DiskIncarnation(1))

  private func storage(
    _ disk: FaultInjectingFileSystem, _ recorder: MailboxRecorder, spares: Int = 0
  ) throws -> StorageWorker<FaultInjectingFileSystem> {
    try WriteAheadLog.format(disk, identity, genesis: nil, Self.options)
    for number in 0..<spares {
      try disk.create("wal/spare-\(100 + number)").allocate(Self.options.segmentSize)
    }
    guard
      case .opened(let log, _) = try WriteAheadLog.open(
        disk, Self.options, renewal: DiskIncarnation(0xEE))
    else {
      throw FaultInjectingFileSystem.SetupError(code: 0)
    }
    return StorageWorker(log, on: disk, mailbox: recorder.mailbox)
  }

  private func recovered(_ disk: FaultInjectingFileSystem) throws -> Recovery {
    guard
      case .opened(_, let recovery) = try WriteAheadLog.open(
        disk, Self.options, renewal: DiskIncarnation(0xEE))
    else {
      throw FaultInjectingFileSystem.SetupError(code: 0)
    }
    return recovery
  }

  private func write(_ sequence: UInt64, size: Int = 100) -> StorageJob {
    let entry = Entry(
      position: LogPosition(term: Term(1), index: LogIndex(sequence)), logTime: .zero,
      payload: .command([UInt8](repeating: 7, count: size)[...]))
    return .log(LogWrite(sequence: sequence, change: .append([entry])))
  }

  private func stop(_ storage: StorageWorker<FaultInjectingFileSystem>) async {
    await withCheckedContinuation { ended in storage.stop { ended.resume() } }
  }

  @Test("pitfall 13: a sync answers with the write it covered and where that ended")
  func completion() async throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let storage = try storage(disk, recorder)
    for sequence in 1...20 { storage.submit([write(UInt64(sequence))]) }
    await stop(storage)
    let last = try #require(recorder.syncs.last)
    #expect(last.sequence == 20)
    #expect(last.position == LogPosition(term: Term(1), index: LogIndex(20)))
    #expect(recorder.syncs.map(\.sequence) == recorder.syncs.map(\.sequence).sorted())
    #expect(try recovered(disk).slots.count == 20)
  }

  @Test("pitfall 51: a hard state write overtakes log writes that wait for disk space")
  func hardStatePasses() async throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let storage = try storage(disk, recorder)
    disk.isFull = true
    let hardState = HardState(term: Term(9), vote: NodeID(3))
    storage.submit([write(1, size: 60_000), write(2, size: 60_000), .hardState(hardState)])
    #expect(
      await recorder.waitUntil { $0.hardStates == [hardState] && $0.diskFullReports == [true] })
    #expect(recorder.syncs.allSatisfy { $0.sequence < 2 }, "what found no room was acknowledged")
    let later = HardState(term: Term(10), vote: nil)
    storage.submit([.hardState(later), write(3)])
    #expect(await recorder.waitUntil { $0.hardStates == [hardState, later] })
    #expect(recorder.syncs.allSatisfy { $0.sequence < 2 }, "a write overtook one that waits")
    disk.isFull = false
    #expect(
      await recorder.waitUntil {
        $0.syncs.last?.sequence == 3 && $0.diskFullReports == [true, false]
      })
    await stop(storage)
    let recovery = try recovered(disk)
    #expect(recovery.slots.count == 3 && recovery.ballot == later)
    #expect(recorder.failed.isEmpty)
  }

  @Test("pitfall 51: a snapshot that finds no room has the spare segments removed, but for one")
  func roomForSnapshots() async throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let storage = try storage(disk, recorder, spares: 5)
    func spares() -> Int {
      ((try? disk.list("wal")) ?? []).filter { $0.hasPrefix("spare-") }.count
    }
    // Formatting the log also created a spare segment.
    let before = spares()
    storage.submit([write(1)])
    #expect(await recorder.waitUntil { $0.syncs.last?.sequence == 1 })
    #expect(before >= 5 && spares() == before)
    storage.freeSpace()
    #expect(await recorder.waitUntil { _ in spares() == 1 })
    storage.submit([write(2, size: 60_000), write(3, size: 60_000)])
    #expect(await recorder.waitUntil { $0.syncs.last?.sequence == 3 })
    await stop(storage)
    #expect(try recovered(disk).slots.count == 3 && recorder.failed.isEmpty)
  }

  @Test("a full disk does not keep a node from stopping, and nothing that waited is acknowledged")
  func stopWhileFull() async throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let storage = try storage(disk, recorder)
    disk.isFull = true
    storage.submit([write(1, size: 60_000), write(2, size: 60_000)])
    #expect(await recorder.waitUntil { $0.diskFullReports == [true] })
    await stop(storage)
    #expect(recorder.syncs.allSatisfy { $0.sequence < 2 })
    #expect(try recovered(disk).slots.count == recorder.syncs.count)
  }

  @Test("pitfall 48: after a failed sync nothing more is done, and the node is told to end")
  func poisoned() async throws {
    let (disk, recorder) = (try FaultInjectingFileSystem(), MailboxRecorder())
    let storage = try storage(disk, recorder)
    storage.submit([write(1)])
    #expect(await recorder.waitUntil { $0.syncs.last?.sequence == 1 })
    disk.failsSync = true
    storage.submit([write(2)])
    #expect(await recorder.waitUntil { !$0.failed.isEmpty })
    disk.failsSync = false
    storage.submit([write(3), .hardState(HardState(term: Term(5), vote: nil))])
    await stop(storage)
    #expect(recorder.syncs.last?.sequence == 1)
    #expect(recorder.hardStates.isEmpty)
    #expect(recorder.failed.count == 1)
  }
}
