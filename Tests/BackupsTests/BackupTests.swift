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

  private func descriptor(
    _ second: Int, in cluster: ClusterID = cluster, disk: UInt64 = 1
  ) -> SnapshotDescriptor {
    let store = seconds[second].store
    let member = Member(
      id: NodeID(1), incarnation: DiskIncarnation(disk), peerAddress: "a:1", clientAddress: "a:2")
    return SnapshotDescriptor(
      position: LogPosition(term: Term(1), index: store.appliedIndex), logTime: store.appliedTime,
      membership: Membership(voters: [member]), cluster: cluster, stateHash: store.stateHash)
  }

  @Test("an earlier epoch with newer backups than the latest is noticed, as after a drill")
  func outlivedEpoch() throws {
    let drill = ClusterID(0xab, epoch: 2)
    func earlier(adding name: String) throws -> ClusterID? {
      _ = try files.create(name)
      return try BackupReader(files, only: nil).earlierEpoch(outliving: drill)
    }
    #expect(try earlier(adding: "10-ab.1-n1-1-5.log") == nil)
    #expect(try earlier(adding: "20-ab.2-n1-6-9.log") == nil)
    #expect(try earlier(adding: "30-ab.1-n1-6-7.log") == Self.cluster)
  }

  private var writer: BackupWriter<PosixFileSystem> {
    BackupWriter(files, of: NodeID(1), in: Self.cluster)
  }

  private func plan() throws -> BackupPlan {
    BackupPlan(try writer.open(), every: 30, header: writer.header)
  }

  /// One process run of a node that applies these seconds, with a log file every five and a
  /// snapshot every thirty.
  private func live(_ life: ClosedRange<Int>, as node: UInt64 = 1, keep: Int = 9) throws {
    let writer = BackupWriter(files, of: NodeID(node), in: Self.cluster)
    var plan = BackupPlan(try writer.open(), every: 30, header: writer.header)
    for second in life where second % 5 == 0 {
      let (store, now, end) = (seconds[second].store, UInt64(second), descriptor(second))
      let applied = seconds[max(life.lowerBound, second - 4)...second].flatMap(\.entries)
      let lacking = plan.lacking(of: applied, upTo: end) ?? []
      if let file = try writer.write(lacking, end, now: now) { plan.wrote(file) }
      guard plan.beginSnapshot(at: store.appliedIndex, now: now) else { continue }
      plan.wroteSnapshot(
        try writer.write(store.view(), end, now: now, rest: { _ in }, decodes: { _ in true }))
      try writer.prune(keeping: keep)
    }
  }

  private func state(_ second: Int?) throws -> BackupReader<PosixFileSystem>.State {
    try BackupReader(files).state(at: second.map { LogTime(milliseconds: UInt64($0) * 1000) }) {
      try? SnapshotLoading.load($0, on: files)
    }
  }

  private func isRight(_ second: Int) throws -> Bool {
    let state = try state(second)
    return state.store.stateHash == seconds[second].store.stateHash
      && (state.completeUntil != nil) == (second == 100)
  }

  /// The node confirms at `time` that nothing was written after `second`.
  private func idle(after second: Int, until time: UInt64) throws {
    try writer.writeHeartbeat(
      descriptor(second), at: LogTime(milliseconds: time * 1000), after: #require(plan().snapshot))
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

  @Test("a file that cannot be opened is not taken for a missing one")
  func unreadable() throws {
    try live(1...100)
    try idle(after: 100, until: 200)
    for kind in [".heartbeat", ".snapshot", ".log"] {
      let names = try files.list("").compactMap(BackupFile.init(name:))
      let name = try #require(names.filter { $0.name.hasSuffix(kind) }.max { $0.made < $1.made })
        .name
      try files.rename(name, to: "aside")
      // A loop of links cannot be opened by root either.
      try #require(symlink(name, "\(files.root)/\(name)") == 0)
      let fault = #expect(throws: Fault.self) { try self.state(nil) }
      #expect(fault == .unreadable(.io(path: name, operation: "open", code: ELOOP)))
      try files.rename("aside", to: name)
    }
  }

  @Test("an earlier epoch does not stand in for a later one whose snapshot is damaged")
  func damagedEpoch() throws {
    try live(1...40)
    let later = ClusterID(Self.cluster.number, epoch: 2)
    let file = try BackupWriter(files, of: NodeID(1), in: later).write(
      seconds[60].store.view(), descriptor(60, in: later), now: 60, rest: { _ in },
      decodes: { _ in true })
    try damage(file.name)
    #expect(throws: Fault.damaged(file: file.name)) { try self.state(nil) }
    #expect(try isRight(30))
  }

  @Test("epochs continue one another, but other clusters and independent recoveries do not")
  func histories() {
    let second = ClusterID(0xab, epoch: 2)
    func histories(_ others: ClusterID...) -> [String] {
      BackupSelector.histories(of: [Self.cluster] + others).map(\.description)
    }
    #expect(histories(second, Self.cluster) == ["ab"])
    #expect(histories(second, ClusterID(0xcd, epoch: 1)) == ["ab", "cd"])
    #expect(histories(second, second.with(epochID: 1)) == ["ab.1", "ab.2", "ab.4398046511106"])
    for text in ["", "ab.", "ab.x", "ab.1.2", "xy"] { #expect(BackupSelector(text) == nil) }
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

  @Test("a snapshot that failed is tried again after a minute, or when the node stops")
  func retry() {
    var plan = BackupPlan([], every: 3600) { _ in nil }
    _ = plan.lacking(of: [], upTo: descriptor(3))
    var begun = [100, 101].map { plan.beginSnapshot(at: LogIndex(9), now: $0) }
    plan.snapshotFailed(wasCostly: true)
    begun += [159, 160].map { plan.beginSnapshot(at: LogIndex(9), now: $0) }
    plan.snapshotFailed(wasCostly: true)
    begun.append(plan.beginSnapshot(at: LogIndex(9), now: 161, isLastChance: true))
    #expect(begun == [true, false, false, true, true])
  }

  @Test("a time after the last write is known as far as a heartbeat reaches, also before a gap")
  func heartbeats() throws {
    try live(1...40)
    #expect(try state(45).completeUntil == LogTime(milliseconds: 40_999))
    try idle(after: 40, until: 48)
    #expect(try state(47).completeUntil == nil)
    #expect(try state(48).completeUntil == LogTime(milliseconds: 48_000))
    try live(52...100)
    #expect(try state(47).store.stateHash == seconds[40].store.stateHash)
    let gap = Fault.gap(after: LogTime(milliseconds: 48_000), until: LogTime(milliseconds: 55_999))
    #expect(throws: gap) { try self.state(49) }
  }

  @Test("a heartbeat proves nothing for an earlier state, and shows that the last files are lost")
  func lostTail() throws {
    try live(1...50)
    try idle(after: 50, until: 60)
    #expect(try state(nil).missingUntil == nil)
    try files.remove("50-ab.1-n1-136-150.log")
    #expect(try state(55).completeUntil == LogTime(milliseconds: 45_999))
    #expect(try state(nil).missingUntil == LogTime(milliseconds: 60_000))
  }

  @Test("a cluster restored to an old state does not hide what the epoch before wrote since")
  func laterEpoch() throws {
    try live(1...100)
    let restored = ClusterID(0xab, epoch: 2)
    _ = try BackupWriter(files, of: NodeID(1), in: restored).write(
      seconds[20].store.view(), descriptor(20, in: restored), now: 200, rest: { _ in },
      decodes: { _ in true })
    #expect(try isRight(70))
    #expect(try state(150).hasLaterEpoch)
    #expect(try state(200).descriptor.cluster == restored)
    #expect(try state(nil).descriptor.cluster == restored)
  }

  @Test("a second in the middle of a log file is checked by the hash at the file's end")
  func wrongHash() throws {
    try live(1...10)
    let (entries, right) = (seconds[11...15].flatMap(\.entries), descriptor(15))
    let wrong = SnapshotDescriptor(
      position: right.position, logTime: right.logTime, membership: right.membership,
      cluster: right.cluster, stateHash: 1)
    let file = try #require(try writer.write(entries[...], wrong, now: 15))
    #expect(throws: Fault.damaged(file: file.name)) { try self.state(12) }
  }

  @Test("a damaged snapshot does not count towards keep, so its stand-in stays")
  func pruningDamaged() throws {
    try live(1...70)
    try files.open("65-ab.1-n1-1-195.snapshot").truncate(to: 600)
    try live(71...100, keep: 2)
    for second in 35...100 { #expect(try isRight(second), "\(second)") }
  }

  @Test("a snapshot whose state cannot be decoded is not kept")
  func undecodable() throws {
    #expect(throws: LogFault.self) {
      try self.writer.write(
        self.seconds[5].store.view(), self.descriptor(5), now: 5, rest: { _ in },
        decodes: { _ in false })
    }
    #expect(try files.list("").isEmpty)
  }

  @Test("the files of another restore of the same snapshot are not continued without a snapshot")
  func otherHistory() throws {
    try live(1...10)
    for (disk, continues) in [(UInt64(1), true), (2, false)] {
      var plan = try plan()
      _ = plan.lacking(of: seconds[11].entries, upTo: descriptor(11, disk: disk))
      #expect(plan.isRestorable == continues)
    }
  }
}
