/// Records the events of a test run. Use it from one thread, so that events are recorded in the
/// order of the calls.
///
/// Call `invoke` before sending a request and `complete` after receiving the response. The recorded
/// interval must enclose the real operation. Otherwise a consistency checker could report a
/// violation that did not occur.
public struct HistoryRecorder: Sendable {
  public private(set) var events: [HistoryEvent] = []

  private var open: [HistoryProcess: HistoryEvent] = [:]

  public init() {}

  /// Whether starting another operation would exceed `Limits.events`. Operations already in
  /// progress can still be completed.
  public var isFull: Bool { events.count + open.count + 2 > Limits.events }

  /// Records that a process is about to send a request.
  ///
  /// - Precondition: The process has no open operation, and the recorder is not full.
  public mutating func invoke(
    _ process: HistoryProcess, _ function: String, key: HistoryValue? = nil,
    _ argument: HistoryValue = .null, at time: UInt64? = nil
  ) {
    precondition(open[process] == nil, "\(process) has an operation open")
    precondition(!isFull, "\(events.count) events are recorded; ask isFull first")
    let event = HistoryEvent(
      process: process, kind: .invoke, function: function, key: key, value: argument, time: time)
    open[process] = event
    events.append(event)
  }

  /// Records the outcome of a process's request. If `result` is nil, the request's argument is
  /// recorded as the result, as Jepsen does for writes.
  ///
  /// - Precondition: The process has an operation in progress.
  public mutating func complete(
    _ process: HistoryProcess, _ outcome: HistoryOperation.Outcome, _ result: HistoryValue? = nil,
    at time: UInt64? = nil, error: String? = nil
  ) {
    guard let invocation = open.removeValue(forKey: process) else {
      preconditionFailure("\(process) has no operation open")
    }
    let kind: HistoryEvent.Kind =
      switch outcome {
      case .ok: .ok
      case .failed: .fail
      case .unknown: .info
      }
    events.append(
      HistoryEvent(
        process: process, kind: kind, function: invocation.function, key: invocation.key,
        value: result ?? invocation.value, time: time, error: error))
  }

  /// Records the start or end of a fault as a nemesis event, which checkers ignore.
  public mutating func note(
    _ function: String, _ value: HistoryValue = .null, at time: UInt64? = nil
  ) {
    guard !isFull else { return }
    events.append(
      HistoryEvent(
        process: .nemesis, kind: .info, function: function, value: value, time: time))
  }

  /// The history built from the events recorded so far.
  public var history: History {
    do throws(HistoryError) {
      return try History(events)
    } catch {
      preconditionFailure("the recorder paired its own events wrongly: \(error)")
    }
  }
}
