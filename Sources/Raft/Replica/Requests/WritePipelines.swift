internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Keeps the writes of each `ClientCall.pipeline` in order (decision 81).
///
/// Writes that are sent in one term keep their order in the log, because the leader appends its own
/// proposals in order and `ForwardedWriteFilter` orders the tracked ones. Only a retry could
/// reorder them. So a retry waits for the outcome of the later writes, and fails if one may have
/// been applied.
struct WritePipelines: Sendable {
  enum Admission {
    case send
    case wait
    /// The write must fail, because a later one may have been applied.
    case overtaken
  }

  private enum Stage: Equatable {
    case unsent
    /// Sent in this term, and ordered by the log.
    case sent(Term)
    /// Sent as a read-only request, which the log does not order, so no other may be in flight.
    case sentAlone
  }

  private struct Write: Sendable {
    let requestID: RequestID
    var stage = Stage.unsent
    var isOvertaken = false
  }

  /// The unfinished writes, oldest first. The HTTP server limits their number per pipeline.
  private var pipelines = SortedMap<UInt64, [Write]>()

  mutating func add(_ requestID: RequestID, to pipeline: UInt64) {
    let write = Write(requestID: requestID)
    if pipelines.update(pipeline, { $0.append(write) }) == nil { pipelines[pipeline] = [write] }
  }

  /// - Parameter term: The term whose log will order the write, or nil if none will.
  mutating func admit(_ requestID: RequestID, of pipeline: UInt64, orderedIn term: Term?)
    -> Admission
  {
    update(requestID, of: pipeline) { writes, index in
      guard !writes[index].isOvertaken else { return .overtaken }
      let stage = term.map(Stage.sent) ?? .sentAlone
      guard index == 0 || term != nil, writes[..<index].allSatisfy({ $0.stage == stage }),
        writes[(index + 1)...].allSatisfy({ $0.stage == .unsent })
      else { return .wait }
      writes[index].stage = stage
      return .send
    }
  }

  /// Records that no attempt of the write can be applied any more.
  mutating func markUnsent(_ requestID: RequestID, of pipeline: UInt64) {
    update(requestID, of: pipeline) { writes, index in writes[index].stage = .unsent }
  }

  /// - Returns: Whether another write of the pipeline waits to be sent.
  mutating func remove(_ requestID: RequestID, of pipeline: UInt64, result: ClientReply.Body)
    -> Bool
  {
    let mayBeApplied =
      if case .failed(let error) = result { error.outcome != .notApplied } else { true }
    let (isEmpty, hasUnsent) = update(requestID, of: pipeline) { writes, index in
      if mayBeApplied { for earlier in 0..<index { writes[earlier].isOvertaken = true } }
      writes.remove(at: index)
      return (writes.isEmpty, writes.contains { $0.stage == .unsent })
    }
    if isEmpty { pipelines.remove(pipeline) }
    return hasUnsent
  }

  private mutating func update<Value>(
    _ requestID: RequestID, of pipeline: UInt64, _ body: (inout [Write], Int) -> Value
  ) -> Value {
    let result = pipelines.update(pipeline) { writes in
      writes.firstIndex { $0.requestID == requestID }.map { body(&writes, $0) }
    }
    guard let value = result.flatMap({ $0 }) else {
      preconditionFailure("WritePipelines: \(requestID) is not in pipeline \(pipeline)")
    }
    return value
  }
}
