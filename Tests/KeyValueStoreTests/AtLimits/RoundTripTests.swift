import BinaryCodec
import ClientProtocol
import Determinism
import EntryFormat
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueStore

/// A restart, a transfer to a follower and a restore from backups all do the same: they decode a
/// snapshot, and apply the entries after it.
@Suite("Every accepted state survives a snapshot and the log after it")
struct RoundTripTests {
  /// A store that only applies entries, and a copy that is restarted again and again.
  private struct Pair {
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

    mutating func restartCopy(cut: Int) throws {
      var decoder = SnapshotDecoder()
      for chunk in SnapshotEncoder(copy.view()) {
        for start in stride(from: 0, to: chunk.count, by: cut) {
          try decoder.consume(chunk[start...].prefix(cut))
        }
      }
      copy = try decoder.finish(stateHash: original.stateHash)
    }
  }

  @Test(
    "every kind of command and table, at the size limits", .optimized,
    arguments: [(1, Level(3)), (2, .newest), (3, .newest)] as [(UInt64, Level)])
  func everyCommand(seed: UInt64, level: Level) throws {
    var (random, pair) = (CommandsAtLimits(seed: seed), Pair())
    try pair.apply(.level(level))
    let empty = pair.original.view().tables.map(\.stateHash)
    let administrators = [RightsChange.root, CommandsAtLimits.admin].flatMap { name in
      [
        RightsChange.addUser(name, password: CommandsAtLimits.password),
        .grant(role: RightsChange.root, to: name),
      ]
    }
    try pair.apply(.command(Command(.rights(administrators)).encoded()[...]))
    var (kinds, tables) = (Set(CommandKind.allCases), Set(TableName.allCases))
    for kind in (0..<3).flatMap({ _ in random.shuffled(CommandKind.allCases) }) {
      for command in random.commands(kind, on: pair.original) {
        try command.operation.checkSizes()
        let outcome = try pair.apply(.command(command.encoded()[...]))?.outcome
        guard case .refused(let refusal) = outcome else {
          kinds.subtract(CommandKind.all(in: command.operation))
          continue
        }
        #expect(refusal != .malformed, "the log cannot hold an accepted \(kind)")
      }
      guard kind == .delete || random.pick([true, false, false]) else { continue }
      for payload in random.claim() { try pair.apply(payload) }
      try pair.restartCopy(cut: random.pick([1021, 1 << 18]))
      for (table, hash) in zip(pair.copy.view().tables, empty) where table.stateHash != hash {
        tables.remove(type(of: table).name)
      }
    }
    #expect(kinds.isEmpty, "never applied")
    #expect(tables.isEmpty, "never in a snapshot")
  }

  @Test("a table that is as full as it gets", .optimized, arguments: TableName.allCases)
  func fullTable(_ table: TableName) throws {
    var store = Store()
    store.raise(to: .newest)
    store.fill(table)
    let clock = ContinuousClock()
    let writing = clock.measure { _ = store.snapshot }
    let both = try clock.measure { _ = try store.restored() }
    // Work that grows with the square of the items takes thousands of times as long.
    #expect(both < writing * 200 + .seconds(10))
  }

  @Test("a role that release 0.2.0 let grow beyond 16 MiB")
  func largeRole() throws {
    var store = Store()
    store.raise(to: Level(3))
    store.apply(.rights([.addRole("r")]))
    for letter: UInt8 in [0x10, 0x20, 0x30] {
      let range = KeyRange.prefix(Bytes(repeating: letter, count: 3_000_000))
      let permit = Command.Operation.rights([.permit(role: "r", Permission(.read, on: range))])
      #expect(throws: ClientError.self) { try permit.checkSizes() }
      try Command.Operation.rights([.forbid(role: "r", range)]).checkSizes()
      #expect(store.apply(permit).outcome == .rightsChanged)
    }
    #expect(try store.restored().rights.roles["r"]?.permissions.count == 3)
  }

  private func settleOwnKey(_ name: String) -> Payload {
    let key = OperationKey(name: bytes(name), fingerprint: 7)
    let settle = Command(
      .settle(key.name, sentAgo: 0), key: key, caller: .user("ann", password: 0))
    return .command(settle.encoded()[...])
  }

  @Test(
    "a command that settles its own idempotency key", arguments: [Level(3), .newest], [1, 7, 4096])
  func ownKey(level: Level, cut: Int) throws {
    var pair = Pair()
    try pair.apply(.level(level))
    for name in ["a", "b"] {
      #expect(try pair.apply(settleOwnKey(name))?.outcome == .settled(.notApplied))
      try pair.restartCopy(cut: cut)
    }
  }

  @Test("at level 3 the name that such a command has left stands for any user's, as in 0.2.0")
  func staleName() throws {
    var pair = Pair()
    try pair.apply(.level(Level(3)))
    try pair.apply(settleOwnKey("a"))
    for name in ["a", "b"] {
      for _ in 0..<1600 { try pair.apply(.snapshotMark) }
      let settle = Command(.settle(bytes(name), sentAgo: 0), caller: .user("bob", password: 0))
      try pair.apply(.command(settle.encoded()[...]))
    }
    #expect(pair.original.fate(of: bytes("a"), sentAgo: 0) == .unknown)
    #expect(pair.original.fate(of: bytes("b"), sentAgo: 0) == .notApplied)
  }

  @Test("level 4 repairs the table that such a command has left, so that its keys expire")
  func repair() throws {
    var pair = Pair()
    try pair.apply(.level(Level(3)))
    for name in ["a", "b"] { try pair.apply(settleOwnKey(name)) }
    for _ in 0..<1600 { try pair.apply(.snapshotMark) }
    #expect(pair.original.fate(of: bytes("b"), sentAgo: 0) != .unknown)
    try pair.apply(.level(Level(4)))
    try pair.restartCopy(cut: 4096)
    try pair.apply(.snapshotMark)
    #expect(pair.copy.fate(of: bytes("b"), sentAgo: 0) == .unknown)
  }
}
