internal import BinaryCodec
internal import Determinism
internal import RaftTypes
internal import SimulatedStorage
internal import WriteAheadLog

/// Tests the write-ahead log against a process crash followed by a power loss (pitfall 52). For
/// each disk operation in turn, it crashes the process at that operation, reopens the log, appends
/// entries and cuts the power.
///
/// Everything synced after the restart must survive, even if the first crash left directory entries
/// unsynced. Only about one full simulation in a thousand hits this sequence.
package enum DoubleCrashSearch {
  /// Tries every crash point.
  /// - Returns: The first data loss found, or nil if there is none.
  package static func search() -> SimulationViolation? {
    for step in 0... {
      for seed in 0..<seedsPerStep {
        var random = SeededRandom(seed: seed)
        do throws(SimulationViolation) {
          guard try runScenario(step, compacts: seed % 2 == 0, &random) else { return nil }
        } catch {
          return error
        }
      }
    }
    return nil
  }

  /// The number of random power loss outcomes to try for each crash point.
  private static let seedsPerStep: UInt64 = 16

  /// Runs one scenario, with the first crash at disk operation number `step`. Returns false if the
  /// workload finishes before that operation.
  /// - Parameter compacts: Whether to remove old files after the restart. Removing them also syncs
  ///   some directories.
  private static func runScenario(
    _ step: Int, compacts: Bool, _ random: inout SeededRandom
  ) throws(SimulationViolation) -> Bool {
    let disk = SimulatedDisk()
    var context = "a log is formatted"
    do throws(LogError) {
      try WriteAheadLog.format(disk, identity, genesis: genesis, options)
      disk.crash(after: step)
      if (try? runWorkload(on: disk)) != nil, !disk.isDown { return false }
      disk.restart()
      context = "a process died at step \(step)"
      let log = try open(disk)
      try append(10, to: log)
      if compacts {
        try log.compact(through: log.snapshots.first?.descriptor.position.index ?? .zero)
      }
      let end = log.last
      disk.restart(afterPowerLoss: &random)
      context += ", and the power went after \(end) was synced"
      let recovered = try open(disk).last
      guard recovered == end else {
        throw LogError.file(.notFound(path: "\(end); there is \(recovered)"))
      }
      return true
    } catch {
      throw SimulationViolation("names in memory: \(context): \(error)")
    }
  }

  /// Fills, recycles and deletes segments, and takes snapshots.
  private static func runWorkload(on disk: SimulatedDisk) throws(LogError) {
    let log = try open(disk)
    for _ in 0..<4 {
      try write(4, to: log, on: disk)
      var writer = try SnapshotWriter(disk, snapshot(at: log.last))
      try writer.append(Array(repeating: 7, count: 100)[...])
      _ = try log.adopt(try writer.finish())
      try log.compact(through: log.last.index)
    }
  }

  private static func write(
    _ count: Int, to log: WriteAheadLog<SimulatedDisk>, on disk: SimulatedDisk
  ) throws(LogError) {
    for _ in 0..<count {
      try append(6000, to: log)
      if let job = log.orderSpare() {
        log.ended(job, isDone: (try? job.carryOut(on: disk)) != nil)
      }
    }
  }

  private static func append(_ bytes: Int, to log: WriteAheadLog<SimulatedDisk>) throws(LogError) {
    let position = LogPosition(term: Term(1), index: log.last.index.next)
    // Use random bytes as the payload. The log compresses entries, so repetitive data would never
    // fill a segment.
    var random = SeededRandom(seed: position.index.number)
    let command = (0..<bytes).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    try log.append([Entry(position: position, logTime: .zero, payload: .command(command[...]))])
    _ = try log.sync()
  }

  private static func open(
    _ disk: SimulatedDisk
  ) throws(LogError) -> WriteAheadLog<SimulatedDisk> {
    guard
      case .opened(let log, _) = try WriteAheadLog.open(
        disk, options, renewal: DiskIncarnation(2))
    else { throw .file(.notFound(path: "identity")) }
    return log
  }

  private static let options = LogOptions(segmentSize: 16 << 10, reserveSize: 0, spareLimit: 2)
  private static let cluster = ClusterID(7, epoch: 1)
  private static let identity = DiskIdentity(
    cluster: cluster, node: NodeID(1), incarnation: DiskIncarnation(1))
  private static let membership = Membership(voters: [
    Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "n1:1", clientAddress: "n1:2")
  ])
  private static let genesis = Entry(
    position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
    payload: .genesis(cluster, membership))

  private static func snapshot(at position: LogPosition) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: position, logTime: .zero, membership: membership, cluster: cluster, stateHash: 0)
  }
}
