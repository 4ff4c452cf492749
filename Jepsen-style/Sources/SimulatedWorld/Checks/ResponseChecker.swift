internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Applies committed entries to a `ReferenceStore` and checks client responses against it.
struct ResponseChecker {
  private(set) var store = ReferenceStore()
  /// For each log index, the store's current revision and its oldest uncompacted revision after
  /// that entry was applied.
  private var revisions: [(newest: UInt64, oldest: UInt64)] = [(1, 1)]
  /// The permissions in effect after each log index.
  private var permissions = [AuthReferenceModel()]
  /// The results of each encoded command, one for each time it was committed.
  private var responses: [Bytes: [CommandResult]] = [:]
  /// The same by idempotency key, which a full leader repeats without an entry.
  private var keyedResponses: [IdempotencyKey: [CommandResult]] = [:]

  /// Applies the next committed entry. Entries must arrive in order from index 1.
  mutating func apply(_ entry: Entry, at now: Instant = Instant(nanoseconds: 0)) {
    store.now = now
    store.advance(to: entry.logTime)
    if case .level(let level) = entry.payload { store.raise(to: level) }
    if case .command(let bytes) = entry.payload {
      if var command = try? Command(decoding: bytes) {
        let result = store.apply(command, at: entry.index)
        let signed = command.forwardedID.take() == nil ? bytes : command.encoded()[...]
        responses[signed, default: []].append(result)
        if let key = command.key { keyedResponses[key, default: []].append(result) }
      }
    }
    revisions.append((store.revision, max(store.compacted, 1)))
    permissions.append(store.permissions)
  }

  /// Continues from `revision` without an entry, as a new recovery epoch does.
  mutating func resume(at revision: UInt64) {
    store.raise(to: revision)
    revisions[revisions.count - 1] = (store.revision, store.compacted)
  }

  /// Returns the leases that have expired since the previous call.
  mutating func takeExpired() -> [UInt64] {
    defer { store.expired = [] }
    return store.expired
  }

  /// Checks the result that a client received for a command.
  func check(
    _ command: Bytes, by caller: Caller? = nil, _ result: CommandResult, _ stamp: ReplyHeader
  ) throws(SimulationViolation) {
    let command = caller.map { Command.signed(command, by: $0) } ?? command
    let key = (try? Command(decoding: command))?.key
    guard let expected = key.flatMap({ keyedResponses[$0] }) ?? responses[command] else {
      throw SimulationViolation(
        "answers: \(stamp.node) tells of a command that no chosen entry holds")
    }
    guard expected.contains(result) else {
      throw SimulationViolation("answers: \(stamp.node) says \(result), right is \(expected)")
    }
  }

  /// All keys as they were after the entry at `index`.
  func allKeys(at index: LogIndex) -> RangeResult {
    store.read(RangeQuery(range: .all), newest: Revision(revisions[Int(index.number)].newest))
  }

  /// Whether authentication has been enabled.
  var hasUsers: Bool { store.permissions.rejection(of: .all, by: nil) != nil }

  /// Checks that a read was correctly permitted or denied.
  func checkPermission(
    to query: RangeQuery, of caller: Caller?, isDenied: Bool, _ stamp: ReplyHeader
  ) throws(SimulationViolation) {
    let expected = permissions[Int(stamp.index.number)].rejection(of: query.range, by: caller)
    guard (expected != nil) == isDenied else {
      throw SimulationViolation(
        "rights: \(stamp.node) at \(stamp.index) \(isDenied ? "refuses" : "answers") \(query) of "
          + "\(caller.map { "\($0)" } ?? "nobody")")
    }
  }

  /// Checks the result that a client received for a range query.
  func check(
    _ query: RangeQuery, _ result: RangeResult, _ stamp: ReplyHeader
  ) throws(SimulationViolation) {
    let newest = Revision(revisions[Int(stamp.index.number)].newest)
    let expected = store.read(query, newest: newest)
    guard result == expected else {
      throw SimulationViolation(
        "answers: \(stamp.node) at \(stamp.index) finds \(result) for \(query), right is "
          + "\(expected)"
      )
    }
  }

  /// Checks that a revision reported as compacted really was compacted.
  func checkCompacted(_ query: RangeQuery, _ stamp: ReplyHeader) throws(SimulationViolation) {
    let oldest = revisions[Int(stamp.index.number)].oldest
    guard let requested = query.revision?.number, requested < oldest else {
      throw SimulationViolation(
        "answers: \(stamp.node) at \(stamp.index) has forgotten "
          + "\(query.revision?.number ?? 0), compacted is \(oldest)")
    }
  }
}
