import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftTypes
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

  @Test("a delayed call takes no lock from an attempt that was already waiting", arguments: 0...3)
  func delayedCall(steps: Int) {
    let waiter = resend(after: 1, wait: .seconds(60))
    node.advance()
    _ = request(resentLease, slots: 1, wait: .zero)
    for _ in 0..<steps { node.step() }
    node.failure = ClientError(.noQuorum, "", outcome: .notApplied, retryable: true)
    node.step()
    node.failure = nil
    release(1)
    node.advance(wait)
    #expect(waiter.grant != nil && node.store.statistics.keys == 1)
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

  @Test("ends soon after its wait on an overloaded node")
  func overload() {
    let resent = resend(after: 1, wait: wait)
    node.advance()
    node.failure = ClientError(.overloaded, "", outcome: .notApplied, retryable: true)
    node.advance(wait + .seconds(1))
    #expect(resent.error?.code == .locked && resent.error?.outcome == .unknown)
  }

  @Test("takes constant work to leave, also if many leave a semaphore at once")
  func manyLeave() {
    let (slots, count) = (40, 40)
    for lease in 1...UInt64(slots) { _ = request(lease, slots: slots) }
    let leases = resentLease..<resentLease + UInt64(count)
    let first = leases.map { request($0, slots: slots) }
    node.advance()
    for attempt in first { attempt.context.end() }
    let resent = leases.map { request($0, slots: slots, wait: wait) }
    node.advance(.seconds(1))
    let before = node.store.appliedIndex.number
    node.advance(wait)
    #expect(resent.allSatisfy { $0.error?.outcome == .notApplied })
    #expect(node.store.appliedIndex.number - before == UInt64(count))
  }

  @Test("reports an unknown outcome while an earlier copy of its write can still arrive")
  func lateCopy() {
    _ = request(1, slots: 1)
    node.advance()
    let first = request(resentLease, slots: 1, wait: wait)
    node.step()
    node.failure = ClientError(.timeout, "", outcome: .unknown, retryable: true)
    node.step()
    node.failure = nil
    node.advance(.seconds(5))
    #expect(first.error?.code == .locked && first.error?.outcome == .unknown)
  }

  @Test("keeps its lock if an earlier attempt to follow the same redirect cleans up late")
  func repeatedRedirect() {
    func follow() -> LockRequestResult {
      var acquisition = LockAcquisition(
        queue, lease: .new(LeaseID(resentLease), timeToLive: 60_000, idempotencyKey: nil))
      acquisition.isResumed = true
      defer { node.advance() }
      return LockRequestResult(acquisition, .init(), as: nil, services)
    }
    _ = request(1, slots: 1)
    let first = follow()
    node.failure = ClientError(.noQuorum, "", outcome: .notApplied, retryable: true)
    first.context.end()
    node.advance()
    node.failure = nil
    release(1)
    let second = follow()
    node.advance(wait)
    #expect(second.grant != nil && node.store.statistics.keys == 1)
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
