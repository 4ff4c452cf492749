/// The client operations of a test run, with each invocation paired with its completion.
public struct History: Sendable {
  /// The operations in invocation order.
  public private(set) var operations: [HistoryOperation] = []
  /// The number of events appended so far, including fault-injection (nemesis) events.
  public private(set) var eventCount = 0

  private var open: [HistoryProcess: Int] = [:]

  public init() {}

  public init(_ events: some Sequence<HistoryEvent>) throws(HistoryError) {
    for event in events { try append(event, line: eventCount + 1) }
  }

  /// Parses a complete history file, detecting its `HistoryFormat` automatically.
  public init(reading bytes: some Sequence<UInt8>) throws(HistoryError) {
    var reader = HistoryReader()
    try reader.read(bytes) { (event, line) throws(HistoryError) in
      try append(event, line: line)
    }
    try reader.finish { (event, line) throws(HistoryError) in try append(event, line: line) }
  }

  /// Appends an event. `line` is used in error messages.
  ///
  /// An operation that never completes has an unknown outcome. Fault-injection (nemesis) events
  /// count toward event indexes, but create no operation.
  public mutating func append(
    _ event: HistoryEvent, line: Int
  ) throws(HistoryError) {
    let position = eventCount
    if event.process == .nemesis {
      eventCount += 1
      return
    }
    guard event.kind != .invoke else {
      if let other = open[event.process] {
        throw .unpaired(
          line: line,
          reason: "process \(event.process) has not completed: \(operations[other].function)")
      }
      eventCount += 1
      open[event.process] = operations.count
      operations.append(HistoryOperation(event, at: position))
      return
    }
    guard let index = open[event.process] else {
      throw .unpaired(line: line, reason: "process \(event.process) has nothing to complete")
    }
    let invoked = operations[index]
    guard invoked.function == event.function, event.key == nil || event.key == invoked.key else {
      throw .unpaired(
        line: line,
        reason: "process \(event.process) completes another operation than \(invoked.function)")
    }
    eventCount += 1
    open[event.process] = nil
    operations[index].complete(event, at: position)
  }
}

extension HistoryOperation {
  fileprivate mutating func complete(_ event: HistoryEvent, at position: Int) {
    error = event.error
    completedAt = event.time
    switch event.kind {
    case .invoke: preconditionFailure("an invocation completes nothing: \(event)")
    case .ok:
      outcome = .ok
      completed = position
      result = event.value
    case .fail:
      outcome = .failed
      completed = position
    case .info: break
    }
  }
}
