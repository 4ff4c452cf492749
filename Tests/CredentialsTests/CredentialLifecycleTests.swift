import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import RaftTypes
import TestTraits
import Testing

@testable import Credentials

@Suite("Renewed tokens, overlapping passwords and issued certificates", .serialized, .realTime)
struct CredentialLifecycleTests {
  private let harness = AuthenticatorHarness()

  init() async throws {
    try await harness.change(.addUser("ann", password: try await harness.record("old")))
  }

  private func etcdToken(_ password: String = "old") async throws -> Credential {
    .token(Bytes(try #require(await harness.logIn("ann", password).renewableText).utf8))
  }

  private func works(_ credential: Credential, on other: AuthenticatorHarness? = nil) async -> Bool
  {
    (try? await (other ?? harness).identify(credential)) != nil
  }

  @Test("a token lasts while it is used, on every node", arguments: [0.25, 4, 11.9])
  func inUse(pause: Double) async throws {
    let token = try await etcdToken()
    var renewals = 0
    for _ in 0..<Int(7 * 24 / pause) {
      try await harness.advance(hours: pause)
      try #require(await works(token))
      renewals += harness.renewals.count
    }
    #expect(renewals <= 7 * 8)
    try await harness.advance(hours: 1)
    let restarted = AuthenticatorHarness()
    (restarted.store, restarted.clock.time) = (harness.store, harness.clock.time)
    try await restarted.advance(hours: 0)
    #expect(await works(token, on: restarted))
  }

  @Test("an unused token expires, although another token of its user is in use")
  func unused() async throws {
    let idle = try await etcdToken()
    try await harness.advance(hours: 4)
    #expect(await works(idle))
    let busy = try await etcdToken()
    for _ in 0..<4 {
      try await harness.advance(hours: 4)
      #expect(await works(busy))
    }
    #expect(await !works(idle))
  }

  @Test("a new password, a revocation and a removal end a renewed token", arguments: 0..<3)
  func ended(kind: Int) async throws {
    let token = try await etcdToken()
    try await harness.advance(hours: 4)
    #expect(await works(token))
    try await harness.advance(hours: 4)
    let record = try #require(harness.store.auth.user(named: "ann")?.password)
    switch kind {
    case 0: try await harness.change(.setPassword("ann", try await harness.record("new")))
    case 1: try await harness.change(.setPassword("ann", record))
    default: try await harness.change(.removeUser("ann"), .addUser("ann", password: record))
    }
    #expect(await !works(token))
  }

  @Test("below level 7, only tokens that 0.4.0 accepts are issued")
  func level6() async throws {
    let old = AuthenticatorHarness(level: FeatureLevel(6))
    try await old.change(.addUser("ann", password: try await old.record("old")))
    #expect(try await old.logIn("ann", "old").renewableText == nil)
    old.apply(.level(.newest))
    try await old.advance(hours: 0)
    #expect(try await old.logIn("ann", "old").renewableText != nil)
  }

  @Test("an old password and its tokens work until the overlap ends", arguments: [false, true])
  func overlap(isRevoked: Bool) async throws {
    let (before, new) = (try await etcdToken(), try await harness.record("new"))
    try await harness.change(.rotatePassword("ann", new, overlap: 120_000))
    let (during, current) = (try await etcdToken(), try await etcdToken("new"))
    for token in [before, during, current] { #expect(await works(token)) }
    if isRevoked {
      try await harness.change(.setPassword("ann", new))
    } else {
      try await harness.advance(hours: 0.04)
    }
    for token in [before, during] { #expect(await !works(token)) }
    #expect(await works(current) == !isRevoked)
    await #expect(throws: ClientError.self) { try await harness.logIn("ann", "old") }
    _ = try await harness.logIn("ann", "new")
  }

  @Test("an issued certificate survives a new password, but not its user's removal")
  func certificate() async throws {
    let issued = Credential.certificate(
      "ann", creation: harness.store.auth.user(named: "ann")?.creation)
    try await harness.change(.setPassword("ann", nil))
    guard case .user(_, let version) = try await harness.identify(issued) else {
      Issue.record("not a user")
      return
    }
    try await harness.change(.removeUser("ann"), .addUser("ann", password: nil))
    #expect(await !works(issued))
    #expect(harness.store.auth.user(named: "ann")?.accepts(version: version) == false)
    #expect(await works(.certificate("ann")))
  }
}
