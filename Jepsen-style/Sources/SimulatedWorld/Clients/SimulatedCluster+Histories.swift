internal import Determinism
internal import Histories

// Records client operations as Jepsen-style histories.
extension SimulatedCluster {
  func recordInvocation(_ task: SimulatedClient.OperationKind, client index: Int) {
    let process = HistoryProcess.client(Int64(index))
    let time = now.nanoseconds
    switch task {
    case .openSession: return
    case .read(let key):
      registers.invoke(process, "read", key: .integer(Int64(key)), at: time)
    case .write(let key, let value):
      registers.invoke(
        process, "write", key: .integer(Int64(key)), .integer(Int64(value)), at: time)
    case .compareAndSet(let key, let old, let new):
      let pair: [HistoryValue] = [
        old.map { .integer(Int64($0)) } ?? .null, .integer(Int64(new)),
      ]
      registers.invoke(process, "cas", key: .integer(Int64(key)), .list(pair), at: time)
    case .readLists(let read, let append, let value):
      lists.invoke(
        process, "txn", Self.transaction(read: read, nil, append: append, value), at: time)
    case .append: return
    case .edit, .rangeRead, .coordinate, .lock: break
    }
    statistics.operations += 1
  }

  /// Completes the client's operation and checks its outcome against the committed log.
  ///
  /// - Parameter inLog: Whether the command may be in the log even though it had no effect.
  func completeOperation(
    _ index: Int, _ outcome: HistoryOperation.Outcome, _ result: HistoryValue?,
    inLog: Bool = false
  ) throws(SimulationViolation) {
    guard let operation = clients[index].operation else { return }
    clients[index].operation = nil
    clients[index].lastOperationSucceeded = outcome == .ok
    scheduleNextOperation(index)
    note("c\(index)", "\(operation.task): \(outcome)")
    if outcome == .failed, !inLog, let value = operation.task.value {
      try oracle.recordRejection(value)
    }
    switch (outcome, operation.task) {
    // `recordInvocation` does not count a new session as an operation.
    case (.ok, .openSession), (.failed, _): break
    case (.ok, _): statistics.answered += 1
    case (.unknown, _): reach(.unknownOutcome)
    }
    let process = HistoryProcess.client(Int64(index))
    switch operation.task {
    case .openSession, .edit, .rangeRead, .coordinate, .lock: break
    case .read, .write, .compareAndSet:
      registers.complete(process, outcome, result, at: now.nanoseconds)
    case .readLists:
      // Record the list-append transaction as failed, because it ended during its read and the
      // append was never sent.
      lists.complete(process, .failed, nil, at: now.nanoseconds)
    case .append: lists.complete(process, outcome, result, at: now.nanoseconds)
    }
    transcript.mix(operation.task.value ?? 0)
    transcript.mix(outcome == .ok ? 1 : outcome == .failed ? 2 : 3)
  }

  static func transaction(
    read key: UInt64, _ list: [UInt64]?, append to: UInt64, _ value: UInt64
  ) -> HistoryValue {
    .list([
      .list([
        .keyword("r"), .integer(Int64(key)),
        list.map { .list($0.map { .integer(Int64($0)) }) } ?? .null,
      ]),
      .list([.keyword("append"), .integer(Int64(to)), .integer(Int64(value))]),
    ])
  }
}
