import AddressOwnership
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@Suite("The policy of the virtual IP")
struct VIPOwnershipStateMachineTests {
  private let start = Instant(nanoseconds: 5_000_000_000)
  private let span = TimeSpan.milliseconds(160)
  private let term = Term(3)

  private var fresh: VIPOwnershipStateMachine { VIPOwnershipStateMachine(lease: span, at: start) }

  private func at(_ milliseconds: UInt64) -> Instant { start + .milliseconds(milliseconds) }

  private func claiming() -> VIPOwnershipStateMachine {
    var ownership = fresh
    _ = ownership.step(.mayHold(term, from: start), at: start)
    _ = ownership.step(.leased(term, until: at(160)), at: start)
    return ownership
  }

  private func holding() -> VIPOwnershipStateMachine {
    var ownership = claiming()
    _ = ownership.step(.claimed(term), at: start)
    return ownership
  }

  @Test("a node that may hold the address claims it once, and only under a lease")
  func claim() {
    var ownership = fresh
    #expect(ownership.step(.mayHold(term, from: start), at: start) == nil)
    #expect(
      ownership.step(.leased(term, until: at(160)), at: start) == .claim(term, until: at(160)))
    #expect(ownership.step(.mayHold(term, from: start), at: start) == nil)
    #expect(!ownership.isHolding)
    #expect(ownership.step(.claimed(term), at: start) == nil)
    #expect(ownership.isHolding)
    #expect(ownership.step(.mayHold(term, from: start), at: start) == nil)
  }

  private func paused() -> VIPOwnershipStateMachine {
    var ownership = holding()
    ownership.mayPause = true
    for time in [at(80), at(160)] { #expect(ownership.tick(at: time) == nil) }
    #expect(ownership.isPaused && !ownership.isHolding)
    return ownership
  }

  @Test("only a fresh heartbeat of the same term ends a pause")
  func pauseEnds() {
    var ownership = paused()
    #expect(ownership.step(.leased(term, until: at(319)), at: at(170)) == nil)
    #expect(ownership.step(.leased(term.next, until: at(330)), at: at(170)) == nil)
    let claim = ownership.step(.leased(term, until: at(330)), at: at(170))
    #expect(claim == .claim(term, until: at(330)))
    #expect(ownership.step(.claimed(term), at: at(175)) == nil)
    #expect(ownership.isHolding && !ownership.isPaused)
  }

  @Test("a pause becomes a release after two seconds, a step down or the start of a transfer")
  func pauseFails() {
    var (late, deposed, transferring, frozen) = (paused(), paused(), paused(), holding())
    #expect(late.nextDeadline == at(2160) && late.tick(at: at(2159)) == nil)
    #expect(late.tick(at: at(2160)) == .release)
    #expect(deposed.step(.mustRelease, at: at(170)) == .release)
    (transferring.mayPause, frozen.mayPause) = (false, true)
    #expect(transferring.tick(at: at(170)) == .release)
    #expect(frozen.tick(at: at(2160)) == .release)
    for var ownership in [late, deposed, transferring] {
      #expect(
        !ownership.isPaused && ownership.step(.leased(term, until: at(9000)), at: at(2200)) == nil)
    }
  }

  @Test("an idle node has nothing to release")
  func idle() {
    var ownership = fresh
    #expect(ownership.step(.mustRelease, at: start) == nil)
    #expect(ownership.step(.refused(term, .busy), at: start) == nil)
    #expect(ownership.step(.leased(term, until: at(160)), at: start) == nil)
    #expect(ownership.state == .idle)
  }

  @Test("a claim waits until the previous holder's lease has expired")
  func waits() {
    var ownership = fresh
    _ = ownership.step(.mayHold(term, from: at(70)), at: start)
    #expect(ownership.step(.leased(term, until: at(160)), at: start) == nil)
    #expect(ownership.nextDeadline == at(70))
    #expect(ownership.tick(at: at(69)) == nil)
    #expect(ownership.tick(at: at(70)) == .claim(term, until: at(160)))
    #expect(ownership.nextDeadline == .distantFuture)
  }

  @Test("the wait ends early once the previous holder has released")
  func shorterWait() {
    var ownership = fresh
    _ = ownership.step(.mayHold(term, from: at(70)), at: start)
    _ = ownership.step(.leased(term, until: at(160)), at: start)
    #expect(
      ownership.step(.mayHold(term, from: start), at: at(5)) == .claim(term, until: at(160)))
  }

  @Test("only a sufficiently extended lease triggers a renewal")
  func renewal() {
    var ownership = holding()
    #expect(ownership.step(.leased(term, until: at(169)), at: at(5)) == nil)
    #expect(
      ownership.step(.leased(term, until: at(170)), at: at(10)) == .renew(term, until: at(170)))
    #expect(ownership.step(.leased(term, until: at(165)), at: at(11)) == nil)
    #expect(ownership.step(.leased(Term(2), until: at(300)), at: at(12)) == nil)
  }

  @Test("a lease extension during a pending claim is applied afterwards")
  func renewalAfterClaim() {
    var ownership = claiming()
    #expect(ownership.step(.leased(term, until: at(200)), at: at(40)) == nil)
    #expect(ownership.step(.claimed(term), at: at(41)) == .renew(term, until: at(200)))
  }

  @Test("a holder without quorum releases at expiry and reclaims under a new lease")
  func leaseExpiry() {
    var ownership = holding()
    #expect(ownership.tick(at: at(80)) == nil)
    #expect(ownership.nextDeadline == at(160))
    #expect(ownership.tick(at: at(159)) == nil)
    #expect(ownership.tick(at: at(160)) == .release)
    #expect(!ownership.isHolding)
    #expect(ownership.tick(at: at(161)) == nil)
    #expect(
      ownership.step(.leased(term, until: at(330)), at: at(170)) == .claim(term, until: at(330)))
  }

  @Test("a retry whose lease has expired waits for the next lease")
  func staleLease() {
    var ownership = claiming()
    _ = ownership.step(.refused(term, .busy), at: at(140))
    #expect(ownership.nextDeadline == at(150))
    #expect(ownership.tick(at: at(161)) == nil)
    #expect(ownership.step(.leased(term, until: at(161)), at: at(161)) == nil)
    #expect(ownership.step(.mayHold(term, from: start), at: at(161)) == nil)
    #expect(ownership.nextDeadline == .distantFuture)
    #expect(
      ownership.step(.leased(term, until: at(330)), at: at(170)) == .claim(term, until: at(330)))
  }

  @Test("a claim that is granted after its lease is given back")
  func lateGrant() {
    var ownership = claiming()
    #expect(ownership.step(.claimed(term), at: at(160)) == .release)
    #expect(!ownership.isHolding)
  }

  @Test("pitfall 61: a node frozen past its lease releases and ignores older ACKs")
  func frozen() {
    var ownership = holding()
    #expect(ownership.tick(at: at(160)) == .release)
    // This lease comes from a heartbeat round sent before the freeze.
    #expect(ownership.step(.leased(term, until: at(319)), at: at(160)) == nil)
    #expect(
      ownership.step(.leased(term, until: at(320)), at: at(170)) == .claim(term, until: at(320)))
  }

  @Test("a stall shorter than the lease keeps the address but ignores older ACKs")
  func stall() {
    var ownership = holding()
    _ = ownership.step(.leased(term, until: at(250)), at: at(60))
    #expect(ownership.tick(at: at(60)) == nil)
    #expect(ownership.tick(at: at(220)) == nil)
    #expect(ownership.isHolding)
    #expect(ownership.step(.leased(term, until: at(379)), at: at(221)) == nil)
    #expect(
      ownership.step(.leased(term, until: at(380)), at: at(222)) == .renew(term, until: at(380)))
  }

  @Test("a lease that is not renewed after a stall expires on time")
  func stallWithoutRenewal() {
    var ownership = holding()
    #expect(ownership.tick(at: at(159)) == nil)
    _ = ownership.step(.leased(term, until: at(300)), at: at(159))
    #expect(ownership.tick(at: at(160)) == .release)
  }

  @Test("a node that stalled while waiting does not claim on older ACKs")
  func waitingStall() {
    var ownership = fresh
    _ = ownership.step(.mayHold(term, from: at(100)), at: start)
    _ = ownership.step(.leased(term, until: at(160)), at: start)
    #expect(ownership.tick(at: at(120)) == nil)
    #expect(ownership.step(.leased(term, until: at(279)), at: at(121)) == nil)
    #expect(
      ownership.step(.leased(term, until: at(280)), at: at(122)) == .claim(term, until: at(280)))
  }

  @Test("a refused claim is repeated after the pause, not before")
  func retry() {
    var ownership = claiming()
    #expect(ownership.step(.refused(term, .busy), at: start) == nil)
    #expect(ownership.nextDeadline == at(10))
    #expect(ownership.tick(at: at(9)) == nil)
    #expect(ownership.tick(at: at(10)) == .claim(term, until: at(160)))
    #expect(ownership.tick(at: at(10)) == nil)
  }

  @Test("retries slow down once the address has been busy for a second")
  func busyForLong() {
    var ownership = fresh
    var now = start
    _ = ownership.step(.mayHold(term, from: now), at: now)
    for attempt in 1...120 {
      _ = ownership.step(.leased(term, until: now + .seconds(60)), at: now)
      _ = ownership.tick(at: now)
      _ = ownership.step(.refused(term, .busy), at: now)
      let pause = ownership.nextDeadline.since(now)
      #expect(pause == (attempt <= 100 ? .milliseconds(10) : .milliseconds(250)))
      // Advance in steps small enough not to be detected as a stall.
      while now < ownership.nextDeadline {
        now = min(ownership.nextDeadline, now + .milliseconds(50))
        if now < ownership.nextDeadline { _ = ownership.tick(at: now) }
      }
    }
  }

  @Test("retries after an address conflict back off up to 5 s")
  func backOff() throws {
    let otherHost = try #require(HardwareAddress("02:00:00:00:00:09"))
    var ownership = fresh
    var now = start
    var pauses: [UInt64] = []
    _ = ownership.step(.mayHold(term, from: now), at: now)
    for _ in 0..<9 {
      _ = ownership.step(.leased(term, until: now + .seconds(60)), at: now)
      _ = ownership.step(.refused(term, .conflict(otherHost)), at: now)
      let next = ownership.nextDeadline
      pauses.append(next.since(now).milliseconds)
      while now < next {
        now = min(next, now + .milliseconds(50))
        let action = ownership.tick(at: now)
        #expect((action == nil) == (now < next))
      }
    }
    #expect(pauses == [100, 200, 400, 800, 1600, 3200, 5000, 5000, 5000])
  }

  @Test("a lost address is released and claimed again")
  func lost() {
    var ownership = holding()
    #expect(ownership.step(.lost(Term(2), .deleted), at: at(20)) == nil)
    #expect(ownership.step(.lost(term, .deleted), at: at(20)) == .release)
    #expect(!ownership.isHolding)
    #expect(ownership.tick(at: at(30)) == .claim(term, until: at(160)))
  }

  @Test("a claim that is answered after it was given up is released at once")
  func lateResponse() {
    var ownership = claiming()
    #expect(ownership.step(.mustRelease, at: start) == .release)
    #expect(ownership.step(.claimed(term), at: start) == .release)
    #expect(!ownership.isHolding)
  }

  @Test("no new claim starts while an abandoned claim awaits its response")
  func oneClaimAtATime() {
    for response in [VIPOwnershipEvent.claimed(term), .refused(term, .busy)] {
      var ownership = claiming()
      _ = ownership.step(.mustRelease, at: start)
      #expect(ownership.step(.mayHold(Term(5), from: start), at: start) == nil)
      #expect(ownership.step(.leased(Term(5), until: at(160)), at: start) == nil)
      _ = ownership.step(response, at: start)
      #expect(ownership.state == .idle)
      _ = ownership.step(.mayHold(Term(5), from: start), at: start)
      #expect(
        ownership.step(.leased(Term(5), until: at(160)), at: start)
          == .claim(Term(5), until: at(160)))
    }
  }

  @Test("a response for another term is ignored")
  func unexpectedResponse() {
    var ownership = claiming()
    #expect(ownership.step(.claimed(Term(2)), at: start) == nil)
    #expect(ownership.step(.refused(Term(2), .busy), at: start) == nil)
    #expect(ownership.state == .claiming(term))
  }

  @Test("after a release, leases of the old term are ignored")
  func release() {
    var ownership = holding()
    #expect(ownership.step(.mustRelease, at: start) == .release)
    #expect(ownership.step(.mustRelease, at: start) == nil)
    #expect(ownership.step(.leased(term, until: at(200)), at: at(40)) == nil)
    _ = ownership.step(.mayHold(Term(4), from: start), at: at(40))
    #expect(ownership.state == .waitingToClaim(Term(4), from: start))
    #expect(ownership.nextDeadline == .distantFuture)
  }
}
