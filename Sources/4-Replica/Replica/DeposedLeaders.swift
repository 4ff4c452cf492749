internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Says when to stop waiting for the responses of former leaders. One that is frozen keeps its
/// connections open, so nothing else would end the requests that were forwarded to it.
struct DeposedLeaders: Sendable {
  private var leader: NodeID?
  private(set) var deadline = Instant.distantFuture

  /// - Parameter gracePeriod: enough for a leader that handed over to respond by itself.
  mutating func observe(_ current: NodeID?, at now: Instant, gracePeriod: TimeSpan) {
    guard let current, current != leader else { return }
    if leader != nil { deadline = now + gracePeriod }
    leader = current
  }

  /// The latest leader, once when the deadline has passed.
  mutating func successor(at now: Instant) -> NodeID? {
    guard now >= deadline else { return nil }
    deadline = .distantFuture
    return leader
  }
}

extension Replica {
  /// Sends to the new leader what is safe to repeat, and reports the rest as unknown.
  mutating func resolveForwardedCalls() {
    guard let leader = deposed.successor(at: now) else { return }
    for ticket in calls.tickets {
      guard let call = calls[ticket], case .forwarded(let peer) = call.stage, peer != leader else {
        continue
      }
      guard !call.hasEffect || call.isRenewal else {
        fail(ticket, leaderChanged(during: call))
        continue
      }
      if call.hasEffect { calls.markResent(ticket) }
      enqueue(ticket)
      lookAgain = now
    }
  }

  private func leaderChanged(during call: Call) -> ClientError {
    ClientError(
      .connectionLost,
      "the leader changed before it responded; the request may or may not have been applied",
      outcome: .unknown, retryable: !call.isWrite, leader: leaderHint)
  }
}

extension Call {
  fileprivate var isRenewal: Bool {
    guard case .write(let bytes) = call.request, let command = try? Command(decoding: bytes),
      case .lease(.renew) = command.operation
    else { return false }
    // A rejection of the second attempt must not hide that the first was applied.
    return command.stamp == nil && command.lock == nil
  }

  /// `body`, without a promise that an earlier attempt may have broken.
  func qualified(_ body: ClientReply.Body) -> ClientReply.Body {
    guard isResent, case .failed(let error) = body else { return body }
    return .failed(
      ClientError(
        error.code, error.message, outcome: .unknown, retryable: error.retryable,
        leader: error.leader))
  }
}
