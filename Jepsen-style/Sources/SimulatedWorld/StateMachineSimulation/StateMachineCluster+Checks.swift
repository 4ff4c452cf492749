internal import BinaryCodec
internal import Determinism
internal import RaftTypes

// Checks client responses by replaying the committed log on a fresh state machine.
extension StateMachineCluster {
  func checkHistories() throws(SimulationViolation) {
    try checkOrder()
    let machine = try replay()
    if let problem = workload.objection(to: history, machine) { throw SimulationViolation(problem) }
  }

  /// Checks real-time order: an operation that started after another ended must follow it in the
  /// log.
  private func checkOrder() throws(SimulationViolation) {
    let answered = history.indices.filter { history[$0].point != nil }
    let ended = answered.sorted { endOf($0) < endOf($1) }
    var next = 0
    var newest: UInt64 = 0
    for operation in answered {
      while next < ended.count, endOf(ended[next]) < history[operation].began {
        newest = max(newest, history[ended[next]].point ?? 0)
        next += 1
      }
      let point = history[operation].point ?? 0
      let isInOrder =
        switch history[operation].call {
        case .command: point > newest
        case .query: point >= newest
        }
      guard isInOrder else {
        throw SimulationViolation(
          "order: call \(operation) was answered from #\(point), after #\(newest) had been")
      }
    }
  }

  private func endOf(_ operation: Int) -> Instant { history[operation].ended ?? .distantFuture }

  /// Replays the log on a fresh state machine and compares every response.
  private func replay() throws(SimulationViolation) -> Machine {
    var machine = Machine()
    var due: SortedMap<UInt64, [Int]> = SortedMap()
    for (operation, record) in history.enumerated() {
      if let point = record.point { due[point] = (due[point] ?? []) + [operation] }
    }
    for entry in committed {
      var response: Bytes = []
      if case .command(let command) = entry.payload {
        response = machine.apply(command, at: entry.logTime)
      }
      for operation in due[entry.index.number] ?? [] {
        try compare(operation, entry, response, machine)
      }
    }
    return machine
  }

  private func compare(
    _ operation: Int, _ entry: Entry, _ response: Bytes, _ machine: Machine
  ) throws(SimulationViolation) {
    let expected: Bytes
    switch history[operation].call {
    case .command(let bytes):
      guard entry.payload == .command(bytes) else {
        throw SimulationViolation(
          "call \(operation) was answered, and \(entry.index) holds another")
      }
      expected = response
    case .query(let query): expected = machine.query(query)
    }
    guard history[operation].outcome == .answered(expected) else {
      throw SimulationViolation(
        "call \(operation) heard \(history[operation].outcome), the log says \(Array(expected))")
    }
  }
}
