import BinaryCodec
import ClientProtocol
import Determinism
import EntryFormat
import NetworkTypes
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueStore

/// Covers restarts, snapshot transfers and restores from backup, all of which decode a snapshot and
/// apply the entries after it.
@Suite("Every accepted state survives a snapshot and the log after it")
struct RoundTripTests {
  /// A store that only applies entries, and a copy that is repeatedly restored from its snapshot.
  private struct StorePair {
    var original = Store()
    var copy = Store()
    var term = Term(1)

    @discardableResult
    mutating func apply(_ payload: Payload) throws -> CommandResult? {
      if case .termStart = payload { term = Term(term.number + 1) }
      let entry = Entry(
        position: LogPosition(term: term, index: original.appliedIndex.next),
        logTime: LogTime(milliseconds: original.appliedTime.milliseconds + 400), payload: payload)
      var writer = ByteWriter()
      EntryFormat.write(entry, to: &writer)
      var reader = ByteReader(writer.bytes)
      let result = original.apply(entry)
      let isSame = copy.apply(try EntryFormat.read(from: &reader)) == result
      try #require(isSame && copy.stateHash == original.stateHash, "at \(entry.index)")
      return result
    }

    mutating func restartCopy(chunkSize: Int) throws {
      var decoder = SnapshotDecoder()
      for chunk in SnapshotEncoder(copy.view()) {
        for start in stride(from: 0, to: chunk.count, by: chunkSize) {
          try decoder.consume(chunk[start...].prefix(chunkSize))
        }
      }
      copy = try decoder.finish(stateHash: original.stateHash)
    }
  }

  @Test(
    "every kind of command and table, at the size limits", .optimized,
    arguments: [(1, FeatureLevel(3)), (2, .newest), (3, .newest)] as [(UInt64, FeatureLevel)])
  func everyCommand(seed: UInt64, level: FeatureLevel) throws {
    var (random, pair) = (MaxSizeCommandGenerator(seed: seed), StorePair())
    try pair.apply(.level(level))
    let empty = pair.original.view().tables.map(\.stateHash)
    let administrators = [AuthChange.root, MaxSizeCommandGenerator.admin].flatMap { name in
      [
        AuthChange.addUser(name, password: MaxSizeCommandGenerator.password),
        .grant(role: AuthChange.root, to: name),
      ]
    }
    try pair.apply(.command(Command(.auth(administrators)).encoded()[...]))
    let later: [CommandKind] =
      level < .newest
      ? [.redefineService, .confirmService, .pinService, .resumeService, .quota]
        + [.rotatePassword, .renewToken, .electService] : []
    let available = CommandKind.allCases.filter { !later.contains($0) }
    var (kinds, tables) = (Set(available), Set(SnapshotTableTag.allCases))
    // Only a store that was compacted at level 1 has this table; `fullTable` covers it.
    tables.remove(.legacyCompaction)
    // Authors are known only while authentication is enabled; `fullTable` covers them too.
    tables.remove(.authors)
    if later.contains(.quota) { tables.remove(.quotas) }
    for kind in (0..<3).flatMap({ _ in random.shuffled(available) }) {
      for command in random.commands(kind, on: pair.original) {
        try command.operation.checkSizes()
        let outcome = try pair.apply(.command(command.encoded()[...]))?.outcome
        guard case .refused(let rejection) = outcome else {
          kinds.subtract(CommandKind.all(in: command.operation))
          continue
        }
        #expect(rejection != .malformed, "the log cannot hold an accepted \(kind)")
      }
      guard kind == .delete || random.pick([true, false, false]) else { continue }
      for payload in random.claim() { try pair.apply(payload) }
      try pair.restartCopy(chunkSize: random.pick([1021, 1 << 18]))
      for (table, hash) in zip(pair.copy.view().tables, empty) where table.stateHash != hash {
        tables.remove(type(of: table).name)
      }
      // An empty store has no such table to compare with.
      if !pair.copy.quotas.isEmpty { tables.remove(.quotas) }
    }
    #expect(kinds.isEmpty, "never applied")
    #expect(tables.isEmpty, "never in a snapshot")
  }

  @Test("a table filled to its limit", .optimized, arguments: SnapshotTableTag.allCases)
  func fullTable(_ table: SnapshotTableTag) throws {
    var store = Store()
    store.raise(to: .newest)
    store.fill(table)
    let clock = ContinuousClock()
    let writing = clock.measure { _ = store.snapshot }
    let both = try clock.measure { _ = try store.restored() }
    // Guards against quadratic decoding, which would take thousands of times longer.
    #expect(both < writing * 200 + .seconds(10))
  }

  @Test("a role that release 0.2.0 let grow beyond 16 MiB")
  func largeRole() throws {
    var store = Store()
    store.raise(to: FeatureLevel(3))
    store.apply(.auth([.addRole("r")]))
    for letter: UInt8 in [0x10, 0x20, 0x30] {
      let range = KeyRange.prefix(Bytes(repeating: letter, count: 3_000_000))
      let permit = Command.Operation.auth([.permit(role: "r", Permission(.read, on: range))])
      #expect(throws: ClientError.self) { try permit.checkSizes() }
      try Command.Operation.auth([.forbid(role: "r", range)]).checkSizes()
      #expect(store.apply(permit).outcome == .authChanged)
    }
    #expect(try store.restored().auth.roles["r"]?.permissions.count == 3)
  }

  private func settleOwnKey(_ name: String) -> Payload {
    let key = IdempotencyKey(name: bytes(name), fingerprint: 7)
    let settle = Command(
      .settle(key.name, sentAgo: 0), key: key, caller: .user("ann", password: 0))
    return .command(settle.encoded()[...])
  }

  @Test(
    "a command that settles its own idempotency key", arguments: [FeatureLevel(3), .newest],
    [1, 7, 4096])
  func ownKey(level: FeatureLevel, chunkSize: Int) throws {
    var pair = StorePair()
    try pair.apply(.level(level))
    for name in ["a", "b"] {
      #expect(try pair.apply(settleOwnKey(name))?.outcome == .settled(.notApplied))
      try pair.restartCopy(chunkSize: chunkSize)
    }
  }

  @Test("at level 3 a stale self-settled key matches any user's key, as in 0.2.0")
  func staleName() throws {
    var pair = StorePair()
    try pair.apply(.level(FeatureLevel(3)))
    try pair.apply(settleOwnKey("a"))
    for name in ["a", "b"] {
      for _ in 0..<1600 { try pair.apply(.snapshotMark) }
      let settle = Command(.settle(bytes(name), sentAgo: 0), caller: .user("bob", password: 0))
      try pair.apply(.command(settle.encoded()[...]))
    }
    #expect(pair.original.fate(of: bytes("a"), sentAgo: 0) == .unknown)
    #expect(pair.original.fate(of: bytes("b"), sentAgo: 0) == .notApplied)
  }

  @Test("level 4 repairs stale self-settled keys so that they expire")
  func repair() throws {
    var pair = StorePair()
    try pair.apply(.level(FeatureLevel(3)))
    for name in ["a", "b"] { try pair.apply(settleOwnKey(name)) }
    for _ in 0..<1600 { try pair.apply(.snapshotMark) }
    #expect(pair.original.fate(of: bytes("b"), sentAgo: 0) != .unknown)
    try pair.apply(.level(FeatureLevel(4)))
    try pair.restartCopy(chunkSize: 4096)
    try pair.apply(.snapshotMark)
    #expect(pair.copy.fate(of: bytes("b"), sentAgo: 0) == .unknown)
  }

  @Test(
    "start grace and downtime apply only from level 5, and survive a snapshot",
    arguments: [4, 5] as [UInt8])
  func addressFields(level: UInt8) throws {
    var pair = StorePair()
    try pair.apply(.level(FeatureLevel(level)))
    let (address, span) = (try #require(IPAddress("10.0.0.1")), TimeSpan.seconds(2))
    var service = ServiceAddress(address, name: "web", policy: .spread)
    try pair.apply(.command(Command(.service(.define(service))).encoded()[...]))
    var next = ServiceAddressOperation.Assignment(
      node: NodeID(1), runID: 1, releaseDelay: span, reason: .lost)
    (service.options.startGrace, next.downtime) = (span, span)
    let operations: [ServiceAddressOperation] = [
      .pass(address, over: nil, next: next), .pass(address, over: 3, next: next), .define(service),
    ]
    for operation in operations {
      let result = try pair.apply(.command(Command(.service(operation)).encoded()[...]))
      #expect(result?.outcome == (level == 5 ? .serviceChanged : .refused(.malformed)))
    }
    try pair.apply(
      .termStart(claim: VIPClaim(node: NodeID(1), tier: .fence, releaseDelay: span).encoded()[...]))
    try pair.apply(.address(VIPFailoverRecord(downtime: span).encoded()[...]))
    try pair.restartCopy(chunkSize: 4096)
    let entry = try #require(pair.copy.services.entries[address])
    let found = [
      entry.service.options.startGrace, entry.hold?.downtime, entry.past.last?.downtime,
      pair.copy.addresses.entries.last?.downtime,
    ]
    #expect(found.allSatisfy { $0 == (level == 5 ? span : nil) })
  }
}
