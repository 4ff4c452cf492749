import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Rotated passwords and renewed tokens in the store")
struct PasswordRotationTests {
  private static let record = PermissionsTests.record

  private func change(_ changes: AuthChange..., by caller: Caller, in store: inout Store)
    -> CommandResult.Outcome
  {
    store.apply(next: Command(.auth(changes), caller: caller).encoded()).outcome
  }

  private func ann(in store: Store) -> Caller {
    .user("ann", password: PermissionsTests.number(of: "ann", in: store))
  }

  @Test("only the current password can change a user's own password, and nothing else")
  func ownPassword() {
    var store = PermissionsTests.storeWithAuth()
    let (old, denied) = (ann(in: store), CommandResult.Outcome.refused(.forbidden(.everything)))
    let own = AuthChange.rotatePassword("ann", Self.record, overlap: 60_000)
    #expect(change(.rotatePassword("root", Self.record, overlap: 0), by: old, in: &store) == denied)
    #expect(change(own, .grant(role: "root", to: "ann"), by: old, in: &store) == denied)
    #expect(change(own, by: .user("ann", password: 0), in: &store) == denied)
    #expect(change(own, by: old, in: &store) == .authChanged)
    #expect(change(own, by: old, in: &store) == denied)
    #expect(change(own, by: ann(in: store), in: &store) == .authChanged)
  }

  @Test("an overlap survives a snapshot, and ends at the log time that the leader is given")
  func overlap() throws {
    var store = PermissionsTests.storeWithAuth()
    let old = ann(in: store)
    _ = change(.rotatePassword("ann", Self.record, overlap: 60_000), by: .cluster, in: &store)
    let hash = store.stateHash
    store = try store.restored()
    let end = store.appliedTime.milliseconds + 60_000
    #expect(store.stateHash == hash && store.nextDue?.milliseconds == end)
    // A node that is short of memory compacts again only when this is false.
    #expect(!store.hasHistoryToFree)
    store.advance(to: store.appliedIndex.next, time: LogTime(milliseconds: end - 1))
    #expect(store.rejection(of: .clusterStatus, by: old) == nil)
    let before = store.authHash
    store.advance(to: store.appliedIndex.next, time: LogTime(milliseconds: end))
    #expect(store.rejection(of: .clusterStatus, by: old) == .signInAgain)
    #expect(store.authHash != before && store.nextDue == nil)
  }

  @Test("a renewal is hashed and stored, but makes no watch check its permissions again")
  func renewal() throws {
    var store = PermissionsTests.storeWithAuth()
    let before = store
    let renewal = TokenRenewal(token: 1, expiry: 1 << 50, usedAt: 0)
    #expect(change(.renewToken("ann", renewal), by: ann(in: store), in: &store) != .authChanged)
    #expect(change(.renewToken("ann", renewal), by: .cluster, in: &store) == .authChanged)
    #expect(store.authHash == before.authHash && store.auth.stateHash != before.auth.stateHash)
    let restored = try store.restored()
    #expect(restored.stateHash == store.stateHash)
    #expect(restored.auth.expiry(ofToken: 1, user: "ann") == 1 << 50)
  }

  @Test("a node whose clock is ahead drops no token, and the limit drops the longest idle")
  func pruning() {
    var tokens = RenewedTokens()
    tokens.renew(TokenRenewal(token: 0, expiry: 100, usedAt: 0), user: "ann", logTime: 0)
    tokens.renew(TokenRenewal(token: 1, expiry: 900, usedAt: 800), user: "ann", logTime: 50)
    #expect(tokens.count(of: "ann") == 2)
    tokens.renew(TokenRenewal(token: 2, expiry: 900, usedAt: 800), user: "ann", logTime: 800)
    #expect(tokens.expiry(of: 0, user: "ann") == nil)
    for token in 3...UInt64(KeyValueStore.Limits.renewedTokens + 1) {
      tokens.renew(TokenRenewal(token: token, expiry: 900, usedAt: 800), user: "ann", logTime: 800)
    }
    #expect(tokens.expiry(of: 1, user: "ann") == nil && tokens.expiry(of: 2, user: "ann") == 900)
  }

  @Test("level 6 applies none of this, and stores a new user as 0.4.0 does")
  func level6() {
    var store = PermissionsTests.storeWithAuth(level: FeatureLevel(6))
    let rotation = AuthChange.rotatePassword("ann", Self.record, overlap: 1)
    #expect(change(rotation, by: .cluster, in: &store) == .refused(.malformed))
    #expect(store.auth.user(named: "ann")?.creation == 0)
  }
}
