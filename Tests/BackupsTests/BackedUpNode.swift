import Backups
import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftTypes
import Replica
import SimulatedStorage
import WriteAheadLog

/// A store with the production scheduler and job runner. Copying it takes an image of the machine,
/// without the backup disk.
struct BackedUpNode {
  static let reserve = 100_000

  var disk: SimulatedDisk
  var id = NodeID(1)
  var cluster = ClusterID(0xab, epoch: 1)
  var store = Store()
  var term: UInt64 = 1
  var second: UInt64 = 1000
  var interval: UInt64 = 86_400
  var keep = 3
  var hasQuorum = true
  var sharesDataDisk = false
  var freeInodes = Int.max
  /// While true, jobs are held back.
  var isHung = false
  /// Replaces the state hash that the node reports.
  var wrongHash: UInt64?
  private(set) var scheduler: BackupScheduler
  /// What the status would report.
  private(set) var rollback: Revision?
  private var position = LogPosition.origin
  private var jobs: [BackupJob] = []
  private var random = SeededRandom(seed: 1)

  init(on disk: SimulatedDisk = SimulatedDisk()) {
    self.disk = disk
    scheduler = BackupScheduler(of: id, start: nil, snapshotInterval: interval, keep: keep)
  }

  private var descriptor: SnapshotDescriptor? {
    let member = Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "a:1", clientAddress: "a:2")
    guard position.index > .zero else { return nil }
    return SnapshotDescriptor(
      position: position, logTime: store.appliedTime, membership: Membership(voters: [member]),
      cluster: cluster, stateHash: wrongHash ?? store.stateHash)
  }

  mutating func restart() {
    scheduler = BackupScheduler(of: id, start: descriptor, snapshotInterval: interval, keep: keep)
    (jobs, rollback) = ([], nil)
  }

  /// Restarts from an earlier image of this machine, ten seconds later and in the next term.
  mutating func revert(to image: BackedUpNode) {
    let later = second + 10
    self = image
    (second, term) = (later, term + 1)
    restart()
  }

  /// - Parameter isSeen: False for entries that arrive in a Raft snapshot.
  @discardableResult
  mutating func write(_ count: Int = 1, _ key: String = "k", bytes: Int = 1, isSeen: Bool = true)
    -> [Entry]
  {
    (0..<count).map { _ in
      let value = Bytes((0..<bytes).map { _ in UInt8(truncatingIfNeeded: random.next()) })
      let entry = Entry(
        position: LogPosition(term: Term(term), index: store.appliedIndex.next),
        logTime: LogTime(milliseconds: second * 1000 + 500),
        payload: .command(Command(.put(Put(key: Bytes(key.utf8), value: value))).encoded()[...]))
      apply([entry], isSeen: isSeen)
      return entry
    }
  }

  /// Lets the log grow, but not the state.
  mutating func writeAndCompact(bytes: Int) {
    write(bytes: bytes)
    let command = Command(.compact(store.revision)).encoded()
    let next = LogPosition(term: Term(term), index: store.appliedIndex.next)
    apply([Entry(position: next, logTime: store.appliedTime, payload: .command(command[...]))])
  }

  mutating func apply(_ entries: [Entry], isSeen: Bool = true) {
    for entry in entries {
      _ = store.apply(entry)
      position = entry.position
      if isSeen { step(.applied([entry], hashes: [wrongHash ?? store.stateHash])) }
    }
  }

  /// Runs for `batches` times ten seconds, each beginning with some writes.
  mutating func run(_ batches: Int = 1, writes: Int = 1, _ key: String = "k", bytes: Int = 1) {
    for _ in 0..<batches {
      write(writes, key, bytes: bytes)
      for _ in 0..<10 {
        second += 1
        step(.tick(copyFailure: nil))
      }
    }
  }

  mutating func step(_ input: BackupScheduler.Input) {
    let now = LogTime(milliseconds: second * 1000)
    let state = descriptor.map {
      BackupJob.NodeState($0, store.view(), now: now, canDecode: true, reserve: Self.reserve)
    }
    var confirms = false
    for effect in scheduler.step(input, state: { state }) {
      switch effect {
      case .run(let job): jobs.append(job)
      case .confirm: confirms = true
      case .compared(let bound): rollback = bound
      case .failureChanged, .logError: break
      }
    }
    while !isHung, !jobs.isEmpty {
      var host = BackupJobRunner<SimulatedDisk>.Host { [disk] in
        (try? SnapshotLoader.load($0, on: disk)) != nil
      }
      host.sharesDataDisk = { [sharesDataDisk] in sharesDataDisk }
      host.freeInodes = { [freeInodes] in freeInodes }
      var runner = BackupJobRunner(disk, of: id, in: cluster, host: host)
      let job = jobs.removeFirst()
      step(.finished(job, runner.run(job)))
    }
    if confirms { step(.confirmed(hasQuorum ? now : nil)) }
  }

  /// Whether a plain restore gives this node's state.
  var isRestorable: Bool { (try? disk.restore().hash) == store.stateHash }
  var isWorking: Bool { isRestorable && scheduler.failure == nil }
}

extension SimulatedDisk {
  func names(_ suffix: String = "") -> [String] {
    files.map(\.path).filter { $0.hasSuffix(suffix) }
  }

  /// Restores as `kvctl restore` does. Messages show times as `@SECOND`.
  func restore(at second: UInt64? = nil, overwritesKeys: Bool = false) throws
    -> (hash: UInt64, warnings: String)
  {
    var warnings = ""
    let restorer = BackupRestorer(
      self, named: "backups", at: second.map { LogTime(milliseconds: $0 * 1000) },
      overwritesKeys: overwritesKeys, load: { try? SnapshotLoader.load($0, on: self) },
      formatTime: { "@\($0.milliseconds / 1000)" }, warn: { warnings += $0 + "\n" })
    let state = try restorer.state(from: BackupReader(self, only: restorer.choose(nil)))
    return (state.store.stateHash, warnings)
  }

  /// The error of a restore, or nil if it succeeds.
  func restoreError(at second: UInt64? = nil, overwritesKeys: Bool = false) -> String? {
    do { _ = try restore(at: second, overwritesKeys: overwritesKeys) } catch {
      return (error as? BackupRestorer<SimulatedDisk>.Rejection)?.message ?? "\(error)"
    }
    return nil
  }

  /// Copies as `backup.command` should: it overwrites files, and deletes none.
  func upload(to other: SimulatedDisk) {
    for (path, inode) in files { other.setBytes(path, inode.content) }
  }
}

extension String {
  /// The second that a message advises to pass with `--at`.
  var advisedSecond: UInt64? {
    split(separator: "'").first { $0.hasPrefix("@") }.flatMap { UInt64($0.dropFirst()) }
  }
}
