import Backups
import BinaryCodec
import ClientProtocol
import Determinism
import Glibc
import KeyValueStore
import PosixStorage
import RaftTypes
import Replica
import Testing
import WriteAheadLog

@Suite("Backups, and the state of any second")
final class BackupTests {
  private typealias Fault = BackupReader<PosixFileSystem>.Fault

  private static let cluster = ClusterID(0xab, epoch: 1)
  private let files: PosixFileSystem
  /// By second, from 1 on: what was applied in it, and the state at its end.
  private var seconds: [(entries: [Entry], store: Store)] = [([], Store())]

  init() throws {
    files = PosixFileSystem(root: "/tmp/quoin-backups-\(UInt64.random(in: 0 ... .max))")
    try files.makeRoot()
    var (store, dice) = (Store(), Dice(seed: 7))
    for second: UInt64 in 1...100 {
      let entries = [0, 400, 999].map { (part: UInt64) in
        let key = Bytes("k\(dice.below(20))".utf8)
        let operations: [Command.Operation] = [
          .put(Put(key: key, value: Bytes("\(second)".utf8))), .delete(Delete(range: .key(key))),
          .add(Addition(key: key, amount: 3)), .compact(Revision(store.revision.number / 2)),
        ]
        let command = Command(operations[Int(dice.below(4))]).encoded()
        let entry = Entry(
          position: LogPosition(term: Term(1), index: store.appliedIndex.next),
          logTime: LogTime(milliseconds: second * 1000 + part),
          payload: store.appliedIndex == .zero ? .level(.newest) : .command(command[...]))
        _ = store.apply(entry)
        return entry
      }
      seconds.append((entries, store))
    }
  }

  deinit {
    for name in (try? files.list("")) ?? [] { try? files.remove(name) }
    rmdir(files.root)
  }

  /// One life of a node that applies these seconds, with a file of entries every five and a
  /// snapshot every thirty.
  private func live(_ life: ClosedRange<Int>, as node: UInt64 = 1, keep: Int = 9) throws {
    let writer = BackupWriter(files, of: NodeID(node), in: Self.cluster)
    var plan = BackupPlan(try writer.open(), every: 30)
    let member = Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "a:1", clientAddress: "a:2")
    for second in life where second % 5 == 0 {
      let (store, now) = (seconds[second].store, UInt64(second))
      let end = SnapshotDescriptor(
        position: LogPosition(term: Term(1), index: store.appliedIndex), logTime: store.appliedTime,
        membership: Membership(voters: [member]), cluster: Self.cluster, stateHash: store.stateHash)
      let applied = seconds[max(life.lowerBound, second - 4)...second].flatMap(\.entries)
      try writer.write(plan.lacking(of: applied, upTo: store.appliedIndex), end, now: now)
      guard plan.beginSnapshot(at: store.appliedIndex, now: now) else { continue }
      try writer.write(store.view(), end, now: now) { _ in }
      plan.endSnapshot(begun: now, isWritten: true)
      try writer.prune(keeping: keep)
    }
  }

  private func isRight(_ second: Int) throws -> Bool {
    let state = try BackupReader(files).state(at: LogTime(milliseconds: UInt64(second) * 1000)) {
      try? SnapshotLoading.load($0, on: files)
    }
    return state.store.stateHash == seconds[second].store.stateHash
      && state.isLast == (second == 100)
  }

  private func damage(_ name: String) throws {
    let file = try files.open(name)
    try file.write(Bytes(repeating: 0x55, count: try file.size()), at: 0)
  }

  @Test("every second comes back by its hash; a node that starts again goes on where it was")
  func everySecond() throws {
    try live(1...48)
    try live(22...100)
    for second in 5...100 { #expect(try isRight(second), "\(second)") }
    #expect(try files.list("").count { $0.hasSuffix(".snapshot") } == 4)
  }

  @Test("a gap is named and never passed over, and another node's files fill it")
  func gap() throws {
    try live(1...40)
    try live(52...100)
    let gap = Fault.gap(after: LogTime(milliseconds: 40_999), until: LogTime(milliseconds: 55_999))
    #expect(throws: gap) { try self.isRight(45) }
    #expect(try isRight(39) && isRight(55))
    try live(31...60, as: 2)
    for second in 5...100 { #expect(try isRight(second), "\(second)") }
  }

  @Test("old snapshots go with their entries, and nobody else's files")
  func pruning() throws {
    let others = ["notes", "1-ab.1-n2-1-2.log", "1-ab.1-n2-1-2.log.partial"]
    for name in others + ["1-ab.1-n1-1-2.log.partial"] { _ = try files.create(name) }
    try live(1...100, keep: 2)
    #expect(throws: Fault.tooEarly(oldest: LogTime(milliseconds: 65_999))) { try self.isRight(64) }
    for second in 65...100 { #expect(try isRight(second), "\(second)") }
    #expect(try files.list("").count == others.count + 2 + 7)
  }

  @Test("the snapshot before stands in for a damaged one; damaged entries are named")
  func damaged() throws {
    try live(1...100)
    try damage("65-ab.1-n1-1-195.snapshot")
    try damage("80-ab.1-n1-226-240.log")
    #expect(try isRight(70) && isRight(97))
    #expect(throws: Fault.damaged(file: "80-ab.1-n1-226-240.log")) { try self.isRight(85) }
  }

  @Test("a snapshot that failed is tried again after a minute")
  func retry() {
    var plan = BackupPlan([], every: 3600)
    _ = plan.lacking(of: [], upTo: LogIndex(9))
    var begun = [100, 101].map { plan.beginSnapshot(at: LogIndex(9), now: $0) }
    plan.endSnapshot(begun: 100, isWritten: false)
    begun += [159, 160].map { plan.beginSnapshot(at: LogIndex(9), now: $0) }
    #expect(begun == [true, false, false, true])
  }
}
