internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueClient
internal import RaftTypes

extension Nemesis {
  /// One request about very many keys, a deletion or a comparison: no node may be busy with it for
  /// long, since everybody else waits meanwhile.
  func askMuch(_ dice: inout Dice) async throws(LiveFailure) -> RunningFault? {
    // All of them: a turn of a node that somebody freezes takes as long as the frost.
    guard claims.claim(nodes.ids) else { return nil }
    let isDeletion = dice.chance(1, in: 2)
    let what = isDeletion ? "delete many keys" : "compare many keys"
    let patient = nodes.client(
      deadline: .seconds(20),
      replyTimeout: .seconds(20))
    let many = KeyRange.prefix(Array("many/".utf8)[...])
    let count = await fill(patient)
    let before = await longTurns()
    var trouble: String?
    do throws(ClientError) {
      if isDeletion {
        try await patient.delete(many, ifUnknown: .sendAgain)
      } else {
        let compare = Comparison(range: many, relation: .greater, target: .version(0))
        try await patient.transact(
          Transaction(compare: [compare], success: [], failure: []), ifUnknown: .sendAgain)
      }
    } catch {
      trouble = error.message
    }
    let after = await longTurns()
    for id in nodes.ids where after[id] ?? 0 > before[id] ?? 0 {
      complain("\(id) took more than \(Limits.longestTurn) s for a turn: \(what), \(count) of them")
    }
    let injection: Injection =
      trouble.map { .notInjected($0) } ?? .injected("one request about \(count) keys was answered")
    return RunningFault(what: what, hold: .zero) { () async throws(LiveFailure) in
      patient.close()
      self.claims.release(self.nodes.ids)
      return injection
    }
  }

  // Writes what is missing of the many keys; returns how many there are.
  private func fill(_ client: KeyValueClient) async -> Int {
    let size = 100
    return await withTaskGroup(of: Int.self) { group in
      for lane in 0..<8 {
        group.addTask {
          var written = 0
          for number in stride(from: lane * size, to: Limits.manyKeys, by: 8 * size) {
            let puts = (number..<number + size).map { key in
              Transaction.Step.put(Put(key: Array("many/\(key)".utf8)[...], value: [1]))
            }
            let transaction = Transaction(compare: [], success: puts, failure: [])
            let isDone =
              (try? await client.transact(transaction, ifUnknown: .sendAgain)) != nil
            written += isDone ? size : 0
          }
          return written
        }
      }
      return await group.reduce(0, +)
    }
  }

  /// How many turns of each node have taken longer than any should, since its start.
  private func longTurns() async -> [NodeID: Int] {
    var turns: [NodeID: Int] = [:]
    for id in nodes.ids {
      let page = await nodes.get("/metrics", of: id)?.body ?? ""
      turns[id] = TurnCount.above(Limits.longestTurn, in: page)
    }
    return turns
  }
}

/// Reads the histogram of a node's turns.
enum TurnCount {
  /// How many turns took longer than `bound` seconds, which is one of the histogram's own bounds.
  static func above(_ bound: Double, in page: String) -> Int? {
    guard let all = value(of: "quoin_loop_turn_seconds_count", in: page),
      let short = value(of: "quoin_loop_turn_seconds_bucket{le=\"\(bound)\"}", in: page)
    else { return nil }
    return all - short
  }

  private static func value(of name: String, in page: String) -> Int? {
    for line in page.split(whereSeparator: \.isNewline) where line.hasPrefix(name + " ") {
      return Double(line.dropFirst(name.count + 1)).map { Int($0) }
    }
    return nil
  }
}
