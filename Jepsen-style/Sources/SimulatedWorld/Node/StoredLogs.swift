internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes

/// The logs that an early release could have left on the disks of a killed cluster, after their
/// genesis entry. The simulated nodes run today's code, and cannot write such logs themselves.
///
/// A majority shares the entries of terms 1 and 2. The leaders of terms 3 and 4 each continued them
/// differently, and each node has some part of one of the two results.
struct StoredLogs {
  static let lastTerm = Term(4)

  private struct History {
    var entries: [Entry] = []
    var level = FeatureLevel.first
  }

  private(set) var logs: [[Entry]] = []
  private let highestLevel: FeatureLevel
  private var values: UInt64 = 0

  init(nodes: Int, _ random: inout SeededRandom) {
    highestLevel = FeatureLevel(UInt8(1 + random.below(5)))
    var common = History()
    for term in [Term(1), Term(2)] { extend(&common, in: term, &random) }
    var branches = [common, common]
    extend(&branches[0], in: Term(3), &random)
    extend(&branches[1], in: Self.lastTerm, &random)
    for node in 0..<nodes {
      let entries = branches.pick(&random).entries
      let least = node <= nodes / 2 ? common.entries.count : 0
      logs.append(
        Array(entries.prefix(least + Int(random.below(UInt64(entries.count - least + 1))))))
    }
    logs = logs.shuffled(&random)
  }

  private mutating func extend(
    _ history: inout History, in term: Term, _ random: inout SeededRandom
  ) {
    for count in 0...random.below(30) {
      let index = LogIndex(UInt64(history.entries.count) + 2)
      var payload = Payload.termStart(claim: [])
      if count > 0, history.level < highestLevel, random.chance(1, in: 4) {
        let steps = 1 + random.below(UInt64(highestLevel.number - history.level.number))
        history.level = FeatureLevel(history.level.number + UInt8(steps))
        payload = .level(history.level)
      } else if count > 0 {
        // At a mark, each node writes a snapshot of the old level, which it may later start from.
        payload =
          random.chance(1, in: 12)
          ? .snapshotMark : .command(command(at: history.level, index, &random).encoded()[...])
      }
      history.entries.append(
        Entry(
          position: LogPosition(term: term, index: index),
          logTime: LogTime(milliseconds: 100 * index.number), payload: payload))
    }
  }

  /// Its keys and values differ from those of the simulated clients, whose histories start empty.
  private mutating func command(
    at level: FeatureLevel, _ index: LogIndex, _ random: inout SeededRandom
  ) -> Command {
    values += 1
    let key = Array("old/\(random.below(6))".utf8)[...]
    let put = Put(key: key, value: SafetyOracle.value(1 << 62 | values)[...])
    let operations: [Command.Operation] = [
      .put(put), .put(put), .delete(Delete(range: .key(key))),
      .delete(Delete(range: .prefix(key.dropLast()))),
      .transaction(Transaction(compare: [], success: [.put(put)], failure: [])),
      .compact(Revision(random.below(index.number))), .session(.open(timeToLive: 7001)),
      .putFor(put, timeToLive: 1001), .lease(.grant(id: nil, timeToLive: 2001)),
    ]
    return operations.map { Command($0) }.filter { $0.level <= level }.pick(&random)
  }
}
