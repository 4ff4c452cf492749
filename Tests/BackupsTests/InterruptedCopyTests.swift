import Backups
import KeyValueStore
import RaftTypes
import SimulatedStorage
import Testing
import WriteAheadLog

@Suite("Restoring a copy of the backups that was interrupted or damaged")
struct InterruptedCopyTests {
  private var node = BackedUpNode()
  /// The state hash after the snapshot and after each of four log files.
  private var hashes: [UInt64] = []

  init() {
    for _ in 0..<5 {
      node.run(bytes: 2000)
      hashes.append(node.store.stateHash)
    }
  }

  private func cut(_ name: String, to size: Int) throws {
    try node.disk.open(name).truncate(to: size)
  }

  @Test("the last files may be cut off anywhere", arguments: [0, 3, 40, 1000], [1, 2])
  func lastLogs(size: Int, count: Int) throws {
    let logs = node.disk.names(".log").suffix(count)
    for name in logs { try cut(name, to: size) }
    let (hash, warnings) = try node.disk.restore()
    #expect(hash == hashes[4 - count] && warnings.contains("\(logs.first ?? "") is cut off"))
    let end = 1040 - 10 * UInt64(count)
    #expect(warnings.contains("end at @\(end)"))
    #expect(try node.disk.restore(at: end).hash == hash)
    #expect(node.disk.restoreError(at: end + 5)?.contains("end at @\(end)") == true)
  }

  @Test("a cut-off heartbeat is ignored", arguments: [0, 40, 150])
  func heartbeat(size: Int) throws {
    try cut(node.disk.names(".heartbeat")[0], to: size)
    #expect(node.isRestorable)
  }

  enum NewChain: CaseIterable { case regular, afterGap, afterRollback, afterRestore }

  @Test("the newest snapshot may be cut off", arguments: NewChain.allCases, [0, 40, 1000])
  mutating func snapshot(_ chain: NewChain, size: Int) throws {
    let image = node
    node.run()
    let expected = node.store.stateHash
    switch chain {
    case .regular: node.interval = 10
    case .afterGap: node.write(isSeen: false)
    case .afterRollback: node.revert(to: image)
    case .afterRestore: node.cluster = ClusterID(0xab, epoch: 2)
    }
    node.restart()
    node.run(writes: 0)
    let snapshots = node.disk.names(".snapshot")
    try #require(snapshots.count == 2)
    try cut(snapshots[1], to: size)
    let (hash, warnings) = try node.disk.restore()
    #expect(hash == expected && (chain == .regular || warnings.contains("is cut off")))
  }

  enum Damage: CaseIterable { case cutInTheMiddle, missing, corruptInTheMiddle, corruptLast }

  @Test(
    "for other damage, the error names a time that works", arguments: Damage.allCases,
    [false, true])
  func namesTime(_ damage: Damage, overwritesKeys: Bool) throws {
    let number = damage == .corruptLast ? 3 : 2
    let name = node.disk.names(".log")[number]
    switch damage {
    case .cutInTheMiddle: try cut(name, to: 1000)
    case .missing: try node.disk.remove(name)
    case .corruptInTheMiddle, .corruptLast: try node.disk.open(name).write([1, 2, 3], at: 1000)
    }
    let error = try #require(node.disk.restoreError(overwritesKeys: overwritesKeys))
    let second = try #require(error.advisedSecond)
    // Keys are overwritten only from a second that is known to be complete.
    let restored = try node.disk.restore(at: second, overwritesKeys: overwritesKeys)
    #expect(restored.hash == hashes[overwritesKeys ? number - 1 : number])
  }
}
