import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import Testing

@Suite("A lock request that was resent with its idempotency key")
struct ResentLockRequestTests {
  private let node = CountingNode()
  private let services: ClientRequestDispatcher
  private let queue = LockQueue(Bytes("job".utf8), scope: .direct)
  private let wait = TimeSpan.seconds(2)
  private let resentLease = 100 as UInt64

  init() { services = ClientRequestDispatcher(port: node, environment: node) }

  private func request(_ lease: UInt64, slots: Int, wait: TimeSpan? = nil) -> LockRequestResult {
    let acquisition = LockAcquisition(
      queue, slots: slots,
      lease: .new(LeaseID(lease), timeToLive: 60_000, idempotencyKey: Bytes("\(lease)".utf8)))
    let options = LockWaiter.Options(wait: wait, outageTolerance: .seconds(1))
    return LockRequestResult(acquisition, options, as: nil, services)
  }

  /// Queues a request after `ahead` others, drops its connection, and sends it again.
  private func resend(after ahead: UInt64, slots: Int = 1, wait: TimeSpan) -> LockRequestResult {
    for lease in 1...ahead { _ = request(lease, slots: slots) }
    let first = request(resentLease, slots: slots, wait: .seconds(60))
    node.advance()
    first.context.end()
    return request(resentLease, slots: slots, wait: wait)
  }

  private func release(_ lease: UInt64) { node.apply(.lease(.revoke(LeaseID(lease)))) }

  @Test(
    "leaves the queue when its wait ends", arguments: [(1, 1), (30, 1), (3, 3), (30, 3)], [0, 2])
  func leavesQueue(queued: (ahead: Int, slots: Int), seconds: UInt64) {
    let resent = resend(after: UInt64(queued.ahead), slots: queued.slots, wait: .seconds(seconds))
    node.advance(wait)
    #expect(resent.error?.code == .locked && resent.error?.outcome == .notApplied)
    #expect(node.store.statistics.keys == queued.ahead)
  }

  @Test("is granted the lock or leaves the queue, whenever the holder releases", arguments: 0...8)
  func releaseWhileLeaving(steps: Int) {
    let resent = resend(after: 1, wait: .zero)
    for _ in 0..<steps { node.step() }
    release(1)
    node.advance(wait)
    #expect(resent.grant != nil || resent.error?.outcome == .notApplied)
    #expect(node.store.statistics.keys == (resent.grant == nil ? 0 : 1))
  }

  @Test("never takes the lock from a later attempt that was granted it", arguments: 0...8)
  func laterAttempt(steps: Int) {
    _ = resend(after: 1, wait: .zero)
    for _ in 0..<steps { node.step() }
    release(1)
    let later = request(resentLease, slots: 1, wait: wait)
    node.advance(wait)
    #expect(later.grant != nil && node.store.statistics.keys == 1)
  }

  /// Grants a request its lease, and then fails its attempts to join the queue with these errors.
  private func failToJoin(_ outcomes: ClientError.Outcome...) -> LockRequestResult {
    let first = request(resentLease, slots: 1)
    node.step()
    for outcome in outcomes {
      let code: ClientError.Code = outcome == .unknown ? .timeout : .noQuorum
      node.failure = ClientError(code, "", outcome: outcome, retryable: true)
      node.advance(.milliseconds(600))
    }
    return first
  }

  @Test("keeps its lock if an attempt that never joined the queue cleans up late")
  func lateCleanup() {
    let first = failToJoin(.notApplied, .notApplied)
    #expect(first.error?.outcome == .notApplied)
    node.failure = nil
    let resent = request(resentLease, slots: 1)
    node.advance(.seconds(10))
    #expect(resent.grant != nil && node.store.statistics.keys == 1)
  }

  @Test("does not hide an unknown outcome of joining the queue behind a later rejection")
  func unknownJoin() {
    #expect(failToJoin(.unknown, .notApplied).error?.outcome == .unknown)
  }

  @Test("reports an unknown outcome if it cannot leave the queue")
  func outage() {
    let resent = resend(after: 1, wait: wait)
    node.advance()
    node.failure = ClientError(.noQuorum, "", outcome: .notApplied, retryable: true)
    node.advance(.seconds(10))
    #expect(resent.error?.outcome == .unknown)
    #expect(node.store.statistics.keys == 2)
  }
}
