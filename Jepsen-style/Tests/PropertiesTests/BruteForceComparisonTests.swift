import Histories
import Testing

@testable import Properties

@Suite("Checkers compared with a brute-force oracle")
struct BruteForceComparisonTests {
  @Test("a register's verdict is that of the oracle")
  func register() throws {
    try compare(.register) { try RegisterLinearizability.check($0).holds }
  }

  @Test("dropping or renaming unobserved values changes no verdict")
  func sparseRegister() throws {
    try compare(.sparseRegister) { try RegisterLinearizability.check($0).holds }
  }

  @Test("the verdict on transactions is that of the oracle")
  func transactions() throws {
    try compare(.transactions) { try TransactionLinearizability.check($0).holds }
  }

  @Test("a search with a tiny budget gives the same verdict or is undecided")
  func smallBudget() throws {
    var undecided = 0
    for seed in 0..<2000 as Range<UInt64> {
      let history = RandomHistoryGenerator.history(seed: seed, .register).history
      let budget = LinearizabilityBudget(steps: 1_000_000, configurations: 8)
      let holds = try RegisterLinearizability.check(history, budget: budget).holds
      if let holds {
        #expect(holds == BruteForceLinearizabilityChecker(history).isLinearizable(), "seed \(seed)")
      } else {
        undecided += 1
      }
    }
    #expect(undecided < 1000)
  }

  @Test("the verdict on a set is that of the oracle")
  func set() throws {
    try compare(.set) { history in
      switch try GrowOnlySetChecker.check(history) {
      case .holds: true
      case .violated: false
      case .undecided: nil
      }
    }
  }

  @Test("list-append has no false positives and few false negatives")
  func listAppend() throws {
    var anomalous = 0
    var missed = 0
    for seed in 0..<4000 as Range<UInt64> {
      let history = RandomHistoryGenerator.history(seed: seed, .listAppend).history
      let isLinearizable = BruteForceLinearizabilityChecker(history).isLinearizable()
      switch try ListAppendChecker.check(history) {
      case .strictlySerializable: missed += isLinearizable ? 0 : 1
      case .anomalous(let anomalies):
        anomalous += 1
        #expect(!isLinearizable, "seed \(seed): \(anomalies)")
      }
    }
    #expect(anomalous > 400)
    #expect(missed * 50 < anomalous, "\(missed) missed, \(anomalous) found")
  }

  @Test("a witness ends at the longest linearizable prefix")
  func witness() throws {
    var witnesses = 0
    for seed in 0..<2000 as Range<UInt64> {
      // In a prefix that ends before its completion, a failed operation counts as unknown, which
      // would make longer prefixes linearizable.
      let recorder = RandomHistoryGenerator.history(seed: seed, .register)
      let result = try RegisterLinearizability.check(recorder.history)
      guard case .notLinearizable(let witness) = result else { continue }
      witnesses += 1
      let end = witness.explainedEvents
      let explained = try History(recorder.events.prefix(end))
      #expect(BruteForceLinearizabilityChecker(explained).isLinearizable(), "seed \(seed)")
      let blocked = try History(recorder.events(ofOperationsInvokedBefore: end))
      #expect(!BruteForceLinearizabilityChecker(blocked).isLinearizable(), "seed \(seed)")
      #expect(witness.blocked.completed == witness.explainedEvents)
    }
    #expect(witnesses > 200)
  }

  private func compare(
    _ workload: RandomHistoryGenerator.Workload, _ verdict: (History) throws -> Bool?
  ) throws {
    var counts = [false: 0, true: 0]
    for seed in 0..<4000 as Range<UInt64> {
      var recorder = RandomHistoryGenerator.history(seed: seed, workload)
      let expected = BruteForceLinearizabilityChecker(recorder.history).isLinearizable()
      if workload == .set { recorder = recorder.renaming("read-set", to: "read") }
      #expect(try verdict(recorder.history) == expected, "seed \(seed)")
      counts[expected, default: 0] += 1
    }
    // The comparison is only meaningful if both verdicts are common.
    #expect(counts[true, default: 0] > 400)
    #expect(counts[false, default: 0] > 400)
  }
}

extension LinearizabilityResult {
  var holds: Bool? {
    switch self {
    case .linearizable: true
    case .notLinearizable: false
    case .undecided: nil
    }
  }
}

extension HistoryRecorder {
  /// Includes later completions of those operations, because a witness is based on the final
  /// outcome of every operation.
  fileprivate func events(ofOperationsInvokedBefore end: Int) -> [HistoryEvent] {
    var open: Set<HistoryProcess> = []
    return events.enumerated().filter { position, event in
      guard event.kind != .invoke else {
        if position < end { open.insert(event.process) }
        return position < end
      }
      return open.remove(event.process) != nil
    }.map(\.element)
  }

  fileprivate func renaming(_ old: String, to new: String) -> HistoryRecorder {
    var copy = HistoryRecorder()
    for event in events {
      let function = event.function == old ? new : event.function
      switch event.kind {
      case .invoke: copy.invoke(event.process, function, key: event.key, event.value)
      case .ok: copy.complete(event.process, .ok, event.value)
      case .fail: copy.complete(event.process, .failed)
      case .info: copy.complete(event.process, .unknown)
      }
    }
    return copy
  }
}
