internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import RaftTypes

// Response handling of simulated clients.
extension SimulatedCluster {
  func handleReply(
    _ index: Int, _ attempt: UInt64, from nodeIndex: Int, _ reply: ClientReply?
  ) throws(SimulationViolation) {
    guard clients[index].attempt == attempt, let operation = clients[index].operation else {
      return
    }
    clients[index].target = nil
    guard let reply else { return try handleRejection(index, isRetryable: true) }
    clients[index].seenRevision = max(clients[index].seenRevision, reply.header.revision.number)
    if case .lock(let request) = operation.task {
      return try handleLockReply(index, operation, request, reply)
    }
    switch reply.body {
    case .written(let result): try handleWriteResult(index, operation, reply.header, result)
    case .range(let range):
      try oracle.recordResponse(reply.header)
      guard reply.header.index >= operation.acknowledged else {
        throw SimulationViolation(
          "\(reply.header.node) answers a read from \(reply.header.index); "
            + "when it began, \(operation.acknowledged) was acknowledged")
      }
      clients[index].leaderHint = nodeIndex
      if case .read(let query, _) = operation.call.request {
        try oracle.responseChecker.check(query, range, reply.header)
        try oracle.responseChecker.checkPermission(
          to: query, of: operation.call.caller, isDenied: false, reply.header)
      }
      try handleReadResult(index, operation, range)
    case .failed(let error):
      note("c\(index)", "hears \(error.code) (\(error.outcome)) from \(reply.header.node)")
      if case .read(let query, _) = operation.call.request, error.code == .permissionDenied {
        try oracle.responseChecker.checkPermission(
          to: query, of: operation.call.caller, isDenied: true, reply.header)
      }
      if case .read(let query, _) = operation.call.request, error.code == .compacted {
        try oracle.recordResponse(reply.header)
        try oracle.responseChecker.checkCompacted(query, reply.header)
      }
      clients[index].leaderHint = error.leader.map { Int($0.id.number) - 1 }
      switch error.outcome {
      case .notApplied: try handleRejection(index, isRetryable: error.retryable)
      case .unknown: try handleUnknownOutcome(index)
      case .applied: try completeOperation(index, .ok, nil)
      }
    case .transferred, .snapshotTaken, .status, .membership, .levelRaised, .found, .watching,
      .changes, .progress, .services:
      throw SimulationViolation("client \(index) gets an answer to another question: \(reply.body)")
    }
  }

  /// Handles a timeout or a lost connection. The request may have taken effect, or still may.
  func handleTimeout(_ index: Int, _ attempt: UInt64) throws(SimulationViolation) {
    guard clients[index].attempt == attempt, clients[index].operation != nil else { return }
    clients[index].target = nil
    clients[index].leaderHint = nil
    try handleUnknownOutcome(index)
  }

  private func handleUnknownOutcome(_ index: Int) throws(SimulationViolation) {
    clients[index].operation?.isUncertain = true
    if clients[index].mayRetry, mayTryAgain(index) {
      sendAttempt(index)
    } else {
      try completeOperation(index, .unknown, nil)
    }
  }

  /// Handles an attempt that had no effect and never will.
  private func handleRejection(_ index: Int, isRetryable: Bool) throws(SimulationViolation) {
    if isRetryable, mayTryAgain(index) {
      sendAttempt(index)
    } else {
      try completeOperation(
        index, clients[index].operation?.isUncertain == true ? .unknown : .failed, nil)
    }
  }

  private func mayTryAgain(_ index: Int) -> Bool {
    guard let operation = clients[index].operation else { return false }
    return operation.attempts < 8 && now < operation.startTime + clientTimeout * 3
  }

  private func handleWriteResult(
    _ index: Int, _ operation: SimulatedClient.PendingOperation, _ stamp: ReplyHeader,
    _ result: CommandResult
  ) throws(SimulationViolation) {
    if case .write(let command) = operation.call.request {
      try oracle.responseChecker.check(command, by: operation.call.caller, result, stamp)
    }
    if case .coordinate(let command, _) = operation.task {
      try handleCoordinationResult(index, operation, command, result)
    }
    switch result.outcome {
    case .put:
      guard let value = operation.task.value else { return }
      try oracle.recordAcknowledgment(value, stamp)
      if case .write(let key, let value) = operation.task { clients[index].seen[key] = value }
      try completeOperation(index, .ok, nil)
    case .transaction(let done):
      try oracle.recordResponse(stamp)
      if let value = operation.task.value { try oracle.recordAcknowledgment(value, stamp) }
      try handleTransactionResult(index, operation.task, done.succeeded)
    case .session(let id):
      if clients[index].session != id { clients[index].sequence = 0 }
      clients[index].session = id
      try completeOperation(index, .ok, nil)
    case .refused(let rejection):
      if case .quotaExceeded = rejection { reach(.quotaRejected) }
      if case .sessionExpired = rejection { clients[index].session = nil }
      // The command was committed but rejected. An earlier attempt may still have taken effect.
      try completeOperation(index, operation.isUncertain ? .unknown : .failed, nil, inLog: true)
    case .deleted, .compacted, .lease, .renewed, .added, .settled, .serviceChanged,
      .authChanged, .quotaChanged:
      try oracle.recordResponse(stamp)
      try completeOperation(index, .ok, nil)
    }
  }

  private func handleTransactionResult(
    _ index: Int, _ task: SimulatedClient.OperationKind, _ succeeded: Bool
  ) throws(SimulationViolation) {
    switch task {
    case .compareAndSet(let key, _, let new):
      clients[index].seen[key] = succeeded ? new : nil
      try completeOperation(index, .ok, .boolean(succeeded), inLog: true)
    case .append(let list, let key, let value, let readKey):
      if succeeded {
        try completeOperation(index, .ok, Self.transaction(read: readKey, list, append: key, value))
      } else {
        // A concurrent transaction changed a list, so this one had no effect.
        try completeOperation(index, .failed, nil, inLog: true)
      }
    case .edit, .coordinate: try completeOperation(index, .ok, nil)
    case .openSession, .read, .write, .readLists, .rangeRead, .lock:
      throw SimulationViolation("client \(index): a transaction's answer to \(task)")
    }
  }

  private func handleReadResult(
    _ index: Int, _ operation: SimulatedClient.PendingOperation, _ range: RangeResult
  ) throws(SimulationViolation) {
    switch operation.task {
    case .read(let key):
      let value = range.items.first.map { SafetyOracle.number($0.value) }
      clients[index].seen[key] = value
      try completeOperation(index, .ok, value.map { .integer(Int64($0)) } ?? .null)
    case .readLists(let readKey, let key, let value):
      appendAfterRead(index, range, readKey, key, value)
    case .rangeRead: try completeOperation(index, .ok, nil)
    case .openSession, .write, .compareAndSet, .append, .edit, .coordinate, .lock:
      throw SimulationViolation("client \(index): a range for \(operation.task)")
    }
  }

  // Sends the write of a list-append transaction, on the condition that the lists have not changed
  // since the client read them.
  private func appendAfterRead(
    _ index: Int, _ range: RangeResult, _ readKey: UInt64, _ key: UInt64, _ value: UInt64
  ) {
    func item(_ key: UInt64) -> KeyValue? {
      range.items.first { $0.key == SimulatedClient.OperationKind.list(key) }
    }
    let compare = [readKey, key].map { key in
      Comparison(
        range: .key(SimulatedClient.OperationKind.list(key)), relation: .equal,
        target: .modRevision(item(key)?.modRevision ?? Revision(0)))
    }
    let longer = Array(item(key)?.value ?? []) + SafetyOracle.value(value)
    let put = Put(key: SimulatedClient.OperationKind.list(key), value: longer[...])
    let elements = item(readKey)?.value ?? []
    let list = stride(from: elements.startIndex, to: elements.endIndex, by: 8).map {
      SafetyOracle.number(elements[$0..<$0 + 8])
    }
    var stamp: SessionSequence?
    if let session = clients[index].session {
      clients[index].sequence += 1
      stamp = SessionSequence(session: session, sequence: clients[index].sequence)
    }
    let transaction = Transaction(compare: compare, success: [.put(put)], failure: [])
    clients[index].operation?.task = .append(read: list, to: key, value: value, from: readKey)
    clients[index].operation?.call.request = .write(
      Command(.transaction(transaction), stamp: stamp).encoded()[...])
    clients[index].operation?.attempts = 0
    clients[index].operation?.isUncertain = false
    sendAttempt(index)
  }
}
