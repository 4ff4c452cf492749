internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueClient
internal import RaftTypes

extension Nemesis {
  /// Sends one delete, or one transaction condition, that covers a very large key range, and checks
  /// that every node's event loop stays responsive.
  func sendLargeRequest(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    // Keep other faults away from all nodes, because a concurrent SIGSTOP would be mistaken for a
    // slow event-loop iteration.
    guard claims.claim(nodes.ids) else { return nil }
    let isDeletion = random.chance(1, in: 2)
    let summary = isDeletion ? "delete many keys" : "compare many keys"
    let longTimeoutClient = nodes.client(
      deadline: .seconds(20),
      replyTimeout: .seconds(20))
    let range = KeyRange.prefix(Array("many/".utf8)[...])
    let count = await fill(longTimeoutClient)
    let before = await slowIterations()
    var failure: String?
    do throws(ClientError) {
      if isDeletion {
        try await longTimeoutClient.delete(range, ifUnknown: .sendAgain)
      } else {
        let compare = Comparison(range: range, relation: .greater, target: .version(0))
        try await longTimeoutClient.transact(
          Transaction(compare: [compare], success: [], failure: []), ifUnknown: .sendAgain)
      }
    } catch {
      failure = error.message
    }
    let after = await slowIterations()
    if count < Limits.largeRequestKeys / 2 { failure = "only \(count) keys were written" }
    for id in nodes.ids {
      guard let earlier = before[id], let later = after[id] else {
        failure = "the metrics of \(id) could not be read"
        continue
      }
      guard later > earlier else { continue }
      recordProblem(
        "\(id) took more than \(Limits.maxIterationSeconds) s for a turn: \(summary), \(count) "
          + "of them"
      )
    }
    let injection: FaultInjectionResult =
      failure.map { .notInjected($0) } ?? .injected("one request about \(count) keys was answered")
    return ActiveFault(summary: summary, duration: .zero) { () async throws(HarnessError) in
      longTimeoutClient.close()
      self.claims.release(self.nodes.ids)
      return injection
    }
  }

  // Writes the keys for the large request and returns how many were written.
  private func fill(_ client: KeyValueClient) async -> Int {
    let size = 100
    return await withTaskGroup(of: Int.self) { group in
      for worker in 0..<8 {
        group.addTask {
          var written = 0
          for number in stride(from: worker * size, to: Limits.largeRequestKeys, by: 8 * size) {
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

  /// Returns, for each node, how many event-loop iterations have exceeded
  /// `Limits.maxIterationSeconds`.
  private func slowIterations() async -> [NodeID: Int] {
    var counts: [NodeID: Int] = [:]
    for id in nodes.ids {
      let page = await nodes.get("/metrics", of: id)?.body ?? ""
      counts[id] = EventLoopLatencyHistogram.above(Limits.maxIterationSeconds, in: page)
    }
    return counts
  }
}

/// Reads the histogram of event-loop iteration times from a node's metrics.
enum EventLoopLatencyHistogram {
  /// Returns the number of iterations longer than `bound` seconds, which must be a bucket bound.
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
