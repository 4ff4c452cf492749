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

@Suite("Backups and point-in-time restore")
final class BackupTests {
  private typealias ReaderError = BackupReader<PosixFileSystem>.RestoreError

  private static let cluster = ClusterID(0xab, epoch: 1)
  private let files: PosixFileSystem
  /// The entries applied in each second and the resulting state, indexed by second from 1.
  private var seconds: [(entries: [Entry], store: Store)] = [([], Store())]

  init() throws {
    files = PosixFileSystem(root: "/tmp/quoin-backups-\(UInt64.random(in: 0 ... .max))")
    try files.makeRoot()
    var (store, random) = (Store(), SeededRandom(seed: 7))
    for second: UInt64 in 1...100 {
      let entries = [0, 400, 999].map { (part: UInt64) in
        let key = Bytes("k\(random.below(20))".utf8)
        let operations: [Command.Operation] = [
          .put(Put(key: key, value: Bytes("\(second)".utf8))), .delete(Delete(range: .key(key))),
          .add(Increment(key: key, amount: 3)), .compact(Revision(store.revision.number / 2)),
        ]
        let command = Command(operations[Int(random.below(4))]).encoded()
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

  private func plan(_ writer: BackupWriter<PosixFileSystem>? = nil) throws -> BackupPlanner {
    guard case .opened(let plan, _, _, _) = try (writer ?? self.writer).open(snapshotInterval: 30)
    else { throw ReaderError.empty }
    return plan
  }

  /// Simulates a node running during `uptime`, backing up its log every 5 seconds and a snapshot
  /// every 30.
  private func runNode(_ uptime: ClosedRange<Int>, as node: UInt64 = 1, keep: Int = 9) throws {
    let writer = BackupWriter(files, of: NodeID(node), in: Self.cluster)
    var plan = try plan(writer)
    for second in uptime where second % 5 == 0 {
      let (store, now, end) = (seconds[second].store, UInt64(second), descriptor(second))
      let applied = seconds[max(uptime.lowerBound, second - 4)...second].flatMap(\.entries)
      let missing = plan.entriesToWrite(of: applied, upTo: end) ?? []
      if let file = try writer.write(missing, end, now: now) { plan.didWriteLog(file) }
      guard plan.beginSnapshot(at: store.appliedIndex, now: now) else { continue }
      plan.didWriteSnapshot(
        try writer.write(store.view(), end, now: now, throttle: { _ in }, canDecode: { _ in true }))
      try writer.prune(BackupJob.Retention(newest: plan.snapshot)) { _ in keep }
    }
  }

  private func state(_ second: Int?) throws -> BackupReader<PosixFileSystem>.RestoredState {
    try BackupReader(files).state(at: second.map { LogTime(milliseconds: UInt64($0) * 1000) }) {
      try? SnapshotLoader.load($0, on: files)
    }
  }

  private func restoresCorrectly(_ second: Int) throws -> Bool {
    let state = try state(second)
    return state.store.stateHash == seconds[second].store.stateHash
      && (state.completeUntil != nil) == (second == 100)
  }

  /// Writes a heartbeat at `time` confirming that there were no writes after `second`.
  private func idle(after second: Int, until time: UInt64) throws {
    try writer.writeHeartbeat(
      descriptor(second), at: LogTime(milliseconds: time * 1000), after: #require(plan().snapshot))
  }

  private func corrupt(_ name: String) throws {
    let file = try files.open(name)
    try file.write(Bytes(repeating: 0x55, count: try file.size()), at: 0)
  }

  @Test("every second restores to the right hash, across a node restart")
  func everySecond() throws {
    try runNode(1...48)
    try runNode(22...100)
    for second in 5...100 { #expect(try restoresCorrectly(second), "\(second)") }
    #expect(try files.list("").count { $0.hasSuffix(".snapshot") } == 4)
  }

  @Test("a file that cannot be opened is not taken for a missing one")
  func unreadable() throws {
    try runNode(1...100)
    try idle(after: 100, until: 200)
    for kind in [".heartbeat", ".snapshot", ".log"] {
      let names = try files.list("").compactMap(BackupFile.init(name:))
      let name = try #require(
        names.filter { $0.name.hasSuffix(kind) }.max { $0.createdAt < $1.createdAt }
      )
      .name
      try files.rename(name, to: "aside")
      // Use a symlink loop, which even root cannot open.
      try #require(symlink(name, "\(files.root)/\(name)") == 0)
      let thrown = #expect(throws: ReaderError.self) { try self.state(nil) }
      #expect(thrown == .unreadable(.io(path: name, operation: "open", code: ELOOP)))
      try files.rename("aside", to: name)
    }
  }

  @Test("an earlier epoch does not stand in for a later one whose snapshot is damaged")
  func damagedEpoch() throws {
    try runNode(1...40)
    let later = ClusterID(Self.cluster.number, epoch: 2)
    let file = try BackupWriter(files, of: NodeID(1), in: later).write(
      seconds[60].store.view(), descriptor(60, in: later), now: 60, throttle: { _ in },
      canDecode: { _ in true })
    try corrupt(file.name)
    #expect(throws: ReaderError.damaged(file: file.name)) { try self.state(nil) }
    #expect(try restoresCorrectly(30))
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

  @Test("an epoch is selected by its name in the files, or else by the number that status shows")
  func selectedEpoch() throws {
    try runNode(1...40)
    func selected(_ text: String) throws -> [String] {
      try BackupReader(files, only: BackupSelector(text)).histories.map(\.description)
    }
    func backUp(_ cluster: ClusterID) throws {
      _ = try BackupWriter(files, of: NodeID(1), in: cluster).write(
        seconds[60].store.view(), descriptor(60, in: cluster), now: 60, throttle: { _ in },
        canDecode: { _ in true })
    }
    let second = ClusterID(0xab, epoch: 2)
    try backUp(second.with(epochID: 1))
    #expect(try selected("ab.2") == ["ab"] && selected("ab.3") == [])
    try backUp(second.with(epochID: 2))
    #expect(try selected("ab.2") == ["ab.4398046511106", "ab.8796093022210"])
    #expect(try selected("ab.4398046511106") == ["ab"])
    try backUp(second)
    #expect(try selected("ab.2") == ["ab"])
  }

  @Test("a gap is reported, never skipped, and another node's files can fill it")
  func gap() throws {
    try runNode(1...40)
    try runNode(52...100)
    let gap = ReaderError.gap(
      after: LogTime(milliseconds: 40_999), until: LogTime(milliseconds: 55_999))
    #expect(throws: gap) { try self.restoresCorrectly(45) }
    #expect(try restoresCorrectly(39) && restoresCorrectly(55))
    try runNode(31...60, as: 2)
    for second in 5...100 { #expect(try restoresCorrectly(second), "\(second)") }
  }

  @Test("pruning removes old snapshots and their logs, but no other node's files")
  func pruning() throws {
    let others = ["notes", "1-ab.1-n2-1-2.log", "1-ab.1-n2-1-2.log.partial"]
    for name in others + ["1-ab.1-n1-1-2.log.partial"] { _ = try files.create(name) }
    try runNode(1...100, keep: 2)
    #expect(throws: ReaderError.tooEarly(oldest: LogTime(milliseconds: 65_999))) {
      try self.restoresCorrectly(64)
    }
    for second in 65...100 { #expect(try restoresCorrectly(second), "\(second)") }
    #expect(try files.list("").count == others.count + 2 + 7)
  }

  @Test("a corrupt snapshot falls back to the previous one; a corrupt log is reported")
  func damaged() throws {
    try runNode(1...100)
    try corrupt("65-ab.1-n1-1-195.snapshot")
    try corrupt("80-ab.1-n1-226-240.log")
    #expect(try restoresCorrectly(70) && restoresCorrectly(97))
    #expect(
      throws: ReaderError.damaged(
        file: "80-ab.1-n1-226-240.log", intactUntil: LogTime(milliseconds: 75_999))
    ) {
      try self.restoresCorrectly(85)
    }
  }

  @Test("a snapshot that failed is tried again after a minute, or when the node stops")
  func retry() {
    var plan = BackupPlanner([], snapshotInterval: 3600) { _ in nil }
    _ = plan.entriesToWrite(of: [], upTo: descriptor(3))
    var started = [100, 101].map { plan.beginSnapshot(at: LogIndex(9), now: $0) }
    plan.snapshotFailed(wasCostly: true)
    started += [159, 160].map { plan.beginSnapshot(at: LogIndex(9), now: $0) }
    plan.snapshotFailed(wasCostly: true)
    started.append(plan.beginSnapshot(at: LogIndex(9), now: 161, isShuttingDown: true))
    #expect(started == [true, false, false, true, true])
  }

  @Test("a time after the last write is known as far as a heartbeat reaches, also before a gap")
  func heartbeats() throws {
    try runNode(1...40)
    #expect(try state(45).completeUntil == LogTime(milliseconds: 40_999))
    try idle(after: 40, until: 48)
    #expect(try state(47).completeUntil == nil)
    #expect(try state(48).completeUntil == LogTime(milliseconds: 48_000))
    try runNode(52...100)
    #expect(try state(47).store.stateHash == seconds[40].store.stateHash)
    let gap = ReaderError.gap(
      after: LogTime(milliseconds: 48_000), until: LogTime(milliseconds: 55_999))
    #expect(throws: gap) { try self.state(49) }
  }

  @Test("a heartbeat proves nothing for an earlier state, and shows that the last files are lost")
  func lostTail() throws {
    try runNode(1...50)
    try idle(after: 50, until: 60)
    #expect(try state(nil).missingUntil == nil)
    try files.remove("50-ab.1-n1-136-150.log")
    #expect(try state(55).completeUntil == LogTime(milliseconds: 45_999))
    #expect(try state(nil).missingUntil == LogTime(milliseconds: 60_000))
  }

  @Test("a cluster restored to an old state does not hide what the epoch before wrote since")
  func laterEpoch() throws {
    try runNode(1...100)
    let restored = ClusterID(0xab, epoch: 2)
    _ = try BackupWriter(files, of: NodeID(1), in: restored).write(
      seconds[20].store.view(), descriptor(20, in: restored), now: 200, throttle: { _ in },
      canDecode: { _ in true })
    #expect(try restoresCorrectly(70))
    #expect(try state(150).hasLaterEpoch)
    #expect(try state(200).descriptor.cluster == restored)
    #expect(try state(nil).descriptor.cluster == restored)
  }

  @Test("a second in the middle of a log file is checked by the hash at the file's end")
  func wrongHash() throws {
    try runNode(1...10)
    let (entries, right) = (seconds[11...15].flatMap(\.entries), descriptor(15))
    let wrong = SnapshotDescriptor(
      position: right.position, logTime: right.logTime, membership: right.membership,
      cluster: right.cluster, stateHash: 1)
    let file = try #require(try writer.write(entries[...], wrong, now: 15))
    #expect(throws: ReaderError.damaged(file: file.name)) { try self.state(12) }
  }

  @Test("a corrupt snapshot does not count toward retention, so its fallback is kept")
  func pruningDamaged() throws {
    try runNode(1...70)
    try files.open("65-ab.1-n1-1-195.snapshot").truncate(to: 600)
    try runNode(71...100, keep: 2)
    for second in 35...100 { #expect(try restoresCorrectly(second), "\(second)") }
  }

  @Test("a snapshot whose state cannot be decoded is not kept")
  func undecodable() throws {
    #expect(throws: LogError.self) {
      try self.writer.write(
        self.seconds[5].store.view(), self.descriptor(5), now: 5, throttle: { _ in },
        canDecode: { _ in false })
    }
    #expect(try files.list("").isEmpty)
  }

  @Test("the files of another restore of the same snapshot are not continued without a snapshot")
  func otherHistory() throws {
    try runNode(1...10)
    for (disk, continues) in [(UInt64(1), true), (2, false)] {
      var plan = try plan()
      _ = plan.compare(
        with: seconds[11].entries, hashes: [], from: descriptor(10), to: descriptor(11, disk: disk),
        isCurrent: true)
      #expect(plan.isRestorable == continues)
    }
  }

  @Test("backups of an unknown level are neither replayed nor skipped as corrupt")
  func unknownLevel() throws {
    try runNode(1...40)
    var store = seconds[40].store
    let entry = Entry(
      position: LogPosition(term: Term(1), index: store.appliedIndex.next),
      logTime: LogTime(milliseconds: 41_000), payload: .level(FeatureLevel(200)))
    _ = store.apply(entry)
    let end = SnapshotDescriptor(
      position: entry.position, logTime: entry.logTime, membership: descriptor(40).membership,
      cluster: Self.cluster, stateHash: store.stateHash)
    let newer = NewerFormatError(feature: "feature level 200")
    let log = try #require(try writer.write([entry], end, now: 41))
    #expect(throws: ReaderError.newerFormat(file: log.name, newer)) { try self.state(nil) }
    #expect(try restoresCorrectly(38))
    try files.remove(log.name)
    let snapshot = try writer.write(
      store.view(), end, now: 41, throttle: { _ in }, canDecode: { _ in true })
    #expect(throws: ReaderError.newerFormat(file: snapshot.name, newer)) {
      try BackupReader(self.files).state(at: nil) { name throws(NewerFormatError) in
        do throws(SnapshotLoader.LoadError) {
          return try SnapshotLoader.load(name, on: self.files)
        } catch {
          if let newer = error.newerFormat { throw newer }
          return nil
        }
      }
    }
  }
}
