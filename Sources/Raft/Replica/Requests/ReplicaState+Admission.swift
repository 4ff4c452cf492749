internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import WriteAheadLog

// What a leader that is short of disk space or memory does with a write.
extension ReplicaState {
  /// Nil if the write may be proposed.
  mutating func spaceRejection(of command: Bytes, by caller: Caller?) -> ClientError? {
    guard !diskIsFull else { return .diskFull(lacking: diskShortage) }
    guard isMemoryLow || shortage.isCounting,
      (try? Command(decoding: command))?.operation.addsData == true
    else { return nil }
    let isRejected =
      (isMemoryLow || shortage.rejects(caller))
      && !memoryReserve.admit(command.count, for: caller, reserve: settings.limits.memoryReserve)
    shortage.count(command.count, from: caller, isRejected: isRejected)
    return !isRejected ? nil : isMemoryLow ? .memoryFull : .heavyUser
  }

  /// The response to a write that is rejected for lack of memory or disk space. For a retry, it
  /// reports the earlier attempt's outcome, because `error` alone would claim "not applied".
  func response(to bytes: Bytes, by caller: Caller?, rejectedWith error: ClientError)
    -> ClientReply.Body
  {
    guard var command = try? Command(decoding: bytes), command.key != nil || command.stamp != nil
    else { return .failed(error) }
    command.caller = caller
    switch hasCurrentState ? store.earlierAttempt(of: command) : .unknown {
    case .applied(let result): return .written(result)
    case .notApplied: guard mayApplyEarlierAttempt(of: command) else { return .failed(error) }
    case .unknown: break
    }
    let message = "\(error.message); if this write is a retry, an earlier attempt may be applied"
    return .failed(ClientError(error.code, message, outcome: .unknown, retryable: true))
  }

  /// Whether this leader's store and log hold every committed write. Without recent contact with a
  /// quorum, another leader may have committed more.
  private var hasCurrentState: Bool {
    guard isEstablishedLeader, store.appliedIndex >= core.log.base.index else { return false }
    return core.membership?.voters == [settings.id]
      || core.leaseFrom.map { now < $0 + settings.consensus.minElectionTimeout } == true
  }

  private func mayApplyEarlierAttempt(of command: Command) -> Bool {
    let (first, last) = (store.appliedIndex.next, core.log.last.index)
    let end = min(last, first + Limits.maxEntriesSearchedForRetry)
    let unapplied = core.log.entries(from: first, through: end, limit: .max)
    guard unapplied.last?.index ?? store.appliedIndex == last else { return true }
    return (unapplied.map(\.payload) + queue.proposals.map(\.payload)).contains { payload in
      guard case .command(let bytes) = payload, let other = try? Command(decoding: bytes) else {
        return false
      }
      return command.key != nil && other.key?.name == command.key?.name
        || command.stamp != nil && other.stamp == command.stamp
    }
  }
}
