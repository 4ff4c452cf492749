internal import BinaryCodec
internal import Determinism
internal import RaftTypes
internal import WriteAheadLog

/// Every step at which a log's process can die, each followed by a start that writes on, and by a
/// loss of power (pitfall 52).
///
/// What the second life synced must be there, whichever names the disk had in memory only. Whole
/// worlds meet such a pair of deaths about once in a thousand.
public enum SecondDeath {
  /// Goes through all of them.
  /// - Returns: what was lost first; nil when nothing ever was.
  public static func search() -> Violation? {
    for step in 0... {
      for seed in 0..<luck {
        var dice = Dice(seed: seed)
        do throws(Violation) {
          guard try isSurvived(step, tidies: seed % 2 == 0, &dice) else { return nil }
        } catch {
          return error
        }
      }
    }
    return nil
  }

  /// How often the dice say which names a loss of power leaves.
  private static let luck: UInt64 = 16

  /// False when the first life does not get as far as `step`.
  /// - Parameter tidies: the second life removes old files, which also syncs some names.
  private static func isSurvived(
    _ step: Int, tidies: Bool, _ dice: inout Dice
  ) throws(Violation) -> Bool {
    let disk = SimulatedDisk()
    var context = "a log is formatted"
    do throws(LogFault) {
      try WriteAheadLog.format(disk, identity, genesis: genesis, options)
      disk.die(after: step)
      if (try? live(on: disk)) != nil, !disk.isDown { return false }
      disk.revive()
      context = "a process died at step \(step)"
      let log = try open(disk)
      try append(10, to: log)
      if tidies {
        try log.compact(through: log.snapshots.first?.descriptor.position.index ?? .zero)
      }
      let end = log.last
      disk.revive(afterPowerLoss: &dice)
      context += ", and the power went after \(end) was synced"
      let left = try open(disk).last
      guard left == end else { throw LogFault.file(.notFound(path: "\(end); there is \(left)")) }
      return true
    } catch {
      throw Violation("names in memory: \(context): \(error)")
    }
  }

  /// Segments are filled, recycled and given up, and snapshots taken.
  private static func live(on disk: SimulatedDisk) throws(LogFault) {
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
  ) throws(LogFault) {
    for _ in 0..<count {
      try append(6000, to: log)
      if let order = log.orderSpare() {
        log.ended(order, isDone: (try? order.carryOut(on: disk)) != nil)
      }
    }
  }

  private static func append(_ bytes: Int, to log: WriteAheadLog<SimulatedDisk>) throws(LogFault) {
    let position = LogPosition(term: Term(1), index: log.last.index.next)
    // Bytes that the log cannot compress, or no segment would ever be full.
    var dice = Dice(seed: position.index.number)
    let command = (0..<bytes).map { _ in UInt8(truncatingIfNeeded: dice.next()) }
    try log.append([Entry(position: position, logTime: .zero, payload: .command(command[...]))])
    _ = try log.sync()
  }

  private static func open(
    _ disk: SimulatedDisk
  ) throws(LogFault) -> WriteAheadLog<SimulatedDisk> {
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
