import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@Suite("The wait for earlier holders of the virtual IP")
struct VIPClaimHistoryTests {
  private let fence = TimeSpan.milliseconds(294)
  private let lifetime = TimeSpan.milliseconds(3594)

  private func history(
    _ claims: (term: UInt64, node: UInt64, releaseDelay: TimeSpan, actions: [VIPClaimEvent])...
  ) -> VIPClaimHistory {
    var history = VIPClaimHistory()
    for (term, node, releaseDelay, actions) in claims {
      let claim = VIPClaim(node: NodeID(node), tier: .fence, releaseDelay: releaseDelay)
      history.claim(claim, in: Term(term), at: LogTime(milliseconds: term))
      for action in actions {
        history.note(action, in: Term(term), at: LogTime(milliseconds: term))
      }
    }
    return history
  }

  private func releaseDelay(
    _ history: VIPClaimHistory, _ node: UInt64 = 9, released: VIPRelease? = nil
  ) -> TimeSpan {
    history.releaseDelay(before: Term(100), for: NodeID(node), released: released)
  }

  @Test("there is no wait without earlier claims")
  func empty() { #expect(releaseDelay(VIPClaimHistory()) == .zero) }

  @Test("the newest claim counts, whether it is known to have been held or not")
  func newest() {
    #expect(releaseDelay(history((1, 1, fence, []))) == fence)
    #expect(releaseDelay(history((1, 1, fence, [.held]))) == fence)
  }

  @Test("there is no wait after a release")
  func released() {
    #expect(
      releaseDelay(history((1, 1, lifetime, [.held]), (2, 2, fence, [.held, .released]))) == .zero)
  }

  @Test("pitfall 70: a claim that was never held does not end the previous claim")
  func neverHeld() {
    let old = history((1, 1, lifetime, [.held]), (2, 2, fence, []))
    #expect(releaseDelay(old) == lifetime)
    // A release notice whose term and node match no claim does not shorten the wait.
    let stale = VIPRelease(term: Term(2), by: NodeID(1))
    #expect(releaseDelay(old, released: stale) == lifetime)
  }

  @Test("a claim known to be held implies that all earlier claims have ended")
  func heldClaimEndsEarlierClaims() {
    #expect(releaseDelay(history((1, 1, lifetime, [.held]), (2, 2, fence, [.held]))) == fence)
  }

  @Test("a release notice ends exactly the claim that it names")
  func releaseNotice() {
    let holder = history((1, 1, lifetime, [.held]), (4, 2, fence, [.held]))
    #expect(releaseDelay(holder, released: VIPRelease(term: Term(4), by: NodeID(2))) == .zero)
    #expect(releaseDelay(holder, released: VIPRelease(term: Term(1), by: NodeID(1))) == fence)
    #expect(releaseDelay(holder, released: VIPRelease(term: Term(4), by: NodeID(1))) == fence)
  }

  @Test("a node does not wait for its own earlier claim, only for those before it")
  func ownClaim() {
    #expect(releaseDelay(history((1, 1, fence, [.held]), (2, 9, lifetime, []))) == fence)
    #expect(releaseDelay(history((1, 1, fence, [.held]), (2, 9, lifetime, [.held]))) == .zero)
  }

  @Test("a later claim does not count for an earlier term")
  func laterTerms() {
    let both = history((1, 1, fence, [.held]), (7, 2, lifetime, [.held]))
    #expect(both.releaseDelay(before: Term(7), for: NodeID(2)) == fence)
  }

  @Test("of sixty-five claims that were never held, the first one still counts")
  func bounded() {
    var history = history((1, 1, lifetime, [.held]))
    for term in UInt64(2)...66 {
      history.claim(
        VIPClaim(node: NodeID(2), tier: .fence, releaseDelay: fence), in: Term(term), at: .zero)
    }
    #expect(history.entries.count == 64)
    #expect(releaseDelay(history) == lifetime)
    history.note(.held, in: Term(66), at: .zero)
    #expect(releaseDelay(history) == fence)
  }

  @Test("claims and claim events round-trip, and invalid encodings are rejected")
  func codec() throws {
    for tier in FencingTier.allCases {
      let claim = VIPClaim(node: NodeID(3), tier: tier, releaseDelay: lifetime)
      #expect(try VIPClaim(decoding: claim.encoded()[...]) == claim)
    }
    for action in [VIPClaimEvent.held, .released] {
      #expect(try VIPClaimEvent(decoding: action.encoded()[...]) == action)
    }
    let tooLong = VIPClaim(node: NodeID(3), tier: .fence, releaseDelay: .seconds(3600)).encoded()
    #expect(throws: (any Error).self) { try VIPClaim(decoding: tooLong[...]) }
    #expect(throws: (any Error).self) { try VIPClaimEvent(decoding: [1, 3]) }
  }
}
