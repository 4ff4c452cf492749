import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import RaftCore
@testable import Replica
@testable import WriteAheadLog

/// A log with several segments, a snapshot and a vote, behind the storage thread's executor.
struct RunningLog {
  static let options = LogOptions(segmentSize: 1 << 15, reserveSize: 1 << 15, spareLimit: 1)
  static let cluster = ClusterID(1, epoch: 1)
  static let vote = HardState(term: Term(1), vote: NodeID(2))

  let disk = SimulatedDisk()
  let log: WriteAheadLog<SimulatedDisk>
  var executor: WALTaskExecutor<SimulatedDisk>
  private var sequence: UInt64 = 0

  init(node: UInt64 = 1) throws {
    let identity = DiskIdentity(
      cluster: Self.cluster, node: NodeID(node), incarnation: DiskIncarnation(node))
    try WriteAheadLog.format(disk, identity, genesis: nil, Self.options)
    log = try #require(try Self.open(disk)).log
    executor = WALTaskExecutor(log)
    _ = executor.perform([.job(.hardState(Self.vote))])
    for _ in 0..<20 { _ = run(append()) }
    var writer = try SnapshotWriter(disk, Self.snapshot(at: 3))
    try writer.append([1, 2, 3])
    _ = run(.adopt(try writer.finish(), then: .timePassed))
    let next = executor.nextSpareJob()
    let job = try #require(next)
    try job.carryOut(on: disk)
    _ = run(.spareJobFinished(job, isDone: true))
  }

  static func open(_ disk: SimulatedDisk) throws
    -> (log: WriteAheadLog<SimulatedDisk>, recovery: Recovery)?
  {
    let result = try WriteAheadLog.open(disk, options, renewal: DiskIncarnation(99))
    guard case .opened(let log, let recovery) = result else { return nil }
    return (log, recovery)
  }

  static func entry(_ index: UInt64) -> Entry {
    Entry(
      position: LogPosition(term: Term(1), index: LogIndex(index)), logTime: .zero,
      payload: .command([UInt8(index)]))
  }

  static func snapshot(at index: UInt64) -> SnapshotDescriptor {
    let member = Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "a:1", clientAddress: "a:2")
    return SnapshotDescriptor(
      position: entry(index).position, logTime: .zero, membership: Membership(voters: [member]),
      cluster: cluster, stateHash: 0)
  }

  mutating func append() -> WALTask {
    sequence += 1
    return .job(.log(LogWrite(sequence: sequence, change: .append([Self.entry(sequence)]))))
  }

  /// Performs the tasks, and any rewrite that they start. Returns the results' names.
  mutating func run(_ tasks: WALTask...) -> [String] {
    var results = executor.perform(tasks)
    while executor.isRewriting, executor.failure == nil { results += executor.perform([]) }
    return results.compactMap {
      switch $0 {
      case .files(.lost(let loss)): loss.obstacle == nil ? "lost" : "delayed"
      case .files(.stateNeeded): "state needed"
      case .files(.rewritten): "rewritten"
      case .logSynced: "synced"
      case .hardStateSaved: "saved"
      case _: nil
      }
    }
  }

  func delete(_ pattern: String) {
    for path in disk.names.keys where pattern == "*" || path.hasPrefix(pattern) {
      disk.delete(path)
    }
  }

  func expectAllDataAfterPowerLoss(hardState: HardState = vote) throws {
    let (reopened, recovery) = try #require(try Self.open(disk.afterCrash(.nothing)))
    #expect(reopened.identity == log.identity)
    #expect(recovery.ballot == hardState)
    #expect(recovery.snapshot?.descriptor == Self.snapshot(at: 3))
    #expect(
      recovery.slots.suffix(Int(sequence) - 3) == (4...sequence).map { .entry(Self.entry($0)) })
  }
}
