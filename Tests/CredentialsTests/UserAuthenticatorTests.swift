import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import NIOCore
import NIOPosix
import RaftTypes
import TestTraits
import Testing

@testable import Credentials

@Suite("Authentication", .serialized, .realTime)
struct UserAuthenticatorTests {
  /// Basic credentials for `ann:secret`.
  private static let basic = Credential.basic(Array("YW5uOnNlY3JldA==".utf8)[...])

  private func makeHarness() async throws -> AuthenticatorHarness {
    let harness = AuthenticatorHarness()
    try await harness.change(
      .addUser("ann", password: try await harness.record("secret")), .addRole("web"))
    return harness
  }

  @Test("only the user's current password authenticates")
  func passwords() async throws {
    let harness = try await makeHarness()
    guard case .user("ann", let number) = try await harness.identify(Self.basic), number > 0 else {
      Issue.record("somebody else")
      return
    }
    await #expect(throws: ClientError.self) { try await harness.logIn("ann", "Secret") }
    await #expect(throws: ClientError.self) { try await harness.logIn("bob", "secret") }
    try await harness.change(.setPassword("ann", try await harness.record("other")))
    await #expect(throws: ClientError.self) { try await harness.identify(Self.basic) }
  }

  @Test("a token works on any node until it expires or the password changes")
  func tokens() async throws {
    let harness = try await makeHarness()
    func token() async throws -> Credential {
      .token(Array(try await harness.logIn("ann", "secret").text.utf8)[...])
    }
    let first = try await token()
    // Another node, or this one after a restart, has only the replicated auth table.
    let other = AuthenticatorHarness()
    other.store = harness.store
    try await other.change(.addRole("nobody's"))
    #expect(try await other.identify(first) == harness.identify(first))
    try await harness.change(.grant(role: "web", to: "ann"))
    try await harness.change(.permit(role: "web", Permission(.read, on: .all)))
    for _ in 0..<2 {
      _ = try await harness.identify(first)
      try await harness.advance(hours: 6.5)
    }
    await #expect(throws: ClientError.self) { try await harness.identify(first) }
    let second = try await token()
    try await harness.change(.setPassword("ann", try await harness.record("secret")))
    await #expect(throws: ClientError.self) { try await harness.identify(second) }
  }

  @Test("a tampered token is rejected", arguments: 0..<60)
  func forged(index: Int) async throws {
    let harness = try await makeHarness()
    var text = Array(try await harness.logIn("ann", "secret").text.utf8)
    text[index] = text[index] == UInt8(ascii: "A") ? UInt8(ascii: "B") : UInt8(ascii: "A")
    await #expect(throws: ClientError.self) { try await harness.identify(.token(text[...])) }
  }

  @Test("a thousand clients with one password, and a hundred with their own, all log in at once")
  func concurrentLogins() async throws {
    let harness = try await makeHarness()
    for number in 0..<100 {
      try await harness.change(
        .addUser("u\(number)", password: try await harness.record("p\(number)")))
    }
    let logins = (0..<1000).map { _ in ("ann", "secret") } + (0..<100).map { ("u\($0)", "p\($0)") }
    // Start all logins in one event-loop iteration, so that none completes before the last starts.
    let results = try await harness.loop.flatSubmit {
      let futures = logins.map { user, password in
        let promise = harness.loop.makePromise(of: Bool.self)
        harness.authenticator.logIn(
          user, password: Array(password.utf8)[...], isStillNeeded: { true }
        ) {
          promise.succeed((try? $0.get()) != nil)
        }
        return promise.futureResult
      }
      return EventLoopFuture.whenAllSucceed(futures, on: harness.loop)
    }.get()
    #expect(results.count { $0 } == logins.count)
  }

  @Test("a cached login serves no other user or password")
  func cache() async throws {
    let harness = AuthenticatorHarness()
    // Users that one command creates have the same password version.
    try await harness.change(
      .addUser("ann", password: try await harness.record("secret")),
      .addUser("an", password: try await harness.record("other")))
    _ = try await harness.logIn("ann", "secret")
    await #expect(throws: ClientError.self) { try await harness.logIn("an", "nsecret") }
    // Base64 of `an:nsecret`.
    let shifted = Credential.basic(Array("YW46bnNlY3JldA==".utf8)[...])
    await #expect(throws: ClientError.self) { try await harness.identify(shifted) }
    await #expect(throws: ClientError.self) { try await harness.logIn("ann", "other") }
  }

  @Test("a certificate authenticates only an existing user")
  func certificates() async throws {
    let harness = try await makeHarness()
    #expect(try await harness.identify(.certificate("ann")) == .user("ann", password: 0))
    await #expect(throws: ClientError.self) { try await harness.identify(.certificate("bob")) }
  }

  @Test("a login on one thread serves the others until the password changes")
  func sharedCache() async throws {
    let harness = try await makeHarness()
    let other = AuthenticatorHarness(cache: harness.cache)
    other.store = harness.store
    try await other.change(.addRole("unused"))
    let token = try await harness.logIn("ann", "secret")
    let hashes = harness.cache.hashes.hashCount
    #expect(try await other.logIn("ann", "secret") == token)
    #expect(harness.cache.hashes.hashCount == hashes)
    try await other.change(.setPassword("ann", try await harness.record("other")))
    await #expect(throws: ClientError.self) { try await other.identify(Self.basic) }
  }

  @Test("logins that share a hash complete in batches")
  func batches() async throws {
    let harness = try await makeHarness()
    let firstBatch = harness.loop.makePromise(of: Int.self)
    harness.loop.execute {
      var count = 0
      for _ in 0..<1000 {
        harness.authenticator.identify(
          Self.basic, isStillNeeded: { true },
          { _ in
            count += 1
            if count == 1 { harness.loop.assumeIsolated().execute { firstBatch.succeed(count) } }
          })
      }
    }
    #expect(try await firstBatch.futureResult.get() == Credentials.Limits.loginBatch)
  }
}
