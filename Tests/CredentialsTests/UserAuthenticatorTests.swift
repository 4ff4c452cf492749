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

/// An authenticator on a loop of its own, whose users stand in a store.
private final class House: @unchecked Sendable {
  let loop: any EventLoop
  let authenticator: UserAuthenticator
  var store = Store()
  var time: UInt64 = 1_000_000

  init() {
    loop = MultiThreadedEventLoopGroup.singleton.next()
    let clock = Clock()
    self.clock = clock
    authenticator = UserAuthenticator(on: loop, strength: (1, 1)) { clock.time }
    apply(.level(.newest))
  }

  final class Clock: @unchecked Sendable { var time: UInt64 = 1_000_000 }
  let clock: Clock

  func apply(_ payload: Payload) {
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: store.appliedIndex.next), logTime: .zero,
        payload: payload))
  }

  func change(_ changes: RightsChange...) async throws {
    try await loop.submit {
      let caller = self.store.asksWhoCalls ? Caller.cluster : nil
      self.apply(.command(Command(.rights(changes), caller: caller).encoded()[...]))
      self.authenticator.update(self.store.rights)
    }.get()
  }

  func record(_ password: String) async throws -> PasswordRecord {
    try await ask { self.authenticator.hash(Array(password.utf8)[...], isWanted: { true }, $0) }
  }

  func identify(_ credential: Credential) async throws -> Caller {
    try await ask { self.authenticator.identify(credential, isWanted: { true }, $0) }
  }

  func logIn(_ user: String, _ password: String) async throws -> AccessToken {
    try await ask {
      self.authenticator.logIn(user, password: Array(password.utf8)[...], isWanted: { true }, $0)
    }
  }

  private func ask<Value: Sendable>(
    _ body: @escaping @Sendable (@escaping (Result<Value, ClientError>) -> Void) -> Void
  ) async throws -> Value {
    let promise = loop.makePromise(of: Value.self)
    loop.execute { body { promise.completeWith($0.mapError { $0 as any Error }) } }
    return try await promise.futureResult.get()
  }
}

@Suite("Authentication", .serialized, .realTime)
struct UserAuthenticatorTests {
  /// `ann:secret`
  private static let basic = Credential.basic(Array("YW5uOnNlY3JldA==".utf8)[...])

  private func house() async throws -> House {
    let house = House()
    try await house.change(
      .addUser("ann", password: try await house.record("secret")), .addRole("web"))
    return house
  }

  @Test("a password lets its user in, and no other does")
  func passwords() async throws {
    let house = try await house()
    guard case .user("ann", let number) = try await house.identify(Self.basic), number > 0 else {
      Issue.record("somebody else")
      return
    }
    await #expect(throws: ClientError.self) { try await house.logIn("ann", "Secret") }
    await #expect(throws: ClientError.self) { try await house.logIn("bob", "secret") }
    try await house.change(.setPassword("ann", try await house.record("other")))
    await #expect(throws: ClientError.self) { try await house.identify(Self.basic) }
  }

  @Test("a token is judged by any node, and ends with time, the password and the rights")
  func tokens() async throws {
    let house = try await house()
    func token() async throws -> Credential {
      .token(Array(try await house.logIn("ann", "secret").text.utf8)[...])
    }
    let first = try await token()
    // Another node, or the same one after a restart, knows nothing but the table.
    let other = House()
    other.store = house.store
    try await other.change(.addRole("nobody's"))
    #expect(try await other.identify(first) == house.identify(first))
    try await house.change(.grant(role: "web", to: "ann"))
    await #expect(throws: ClientError.self) { try await house.identify(first) }
    let second = try await token()
    _ = try await house.identify(second)
    try await house.change(.permit(role: "web", Permission(.read, on: .all)))
    await #expect(throws: ClientError.self) { try await house.identify(second) }
    let third = try await token()
    _ = try await house.identify(third)
    house.clock.time += 13 * 3_600_000
    await #expect(throws: ClientError.self) { try await house.identify(third) }
    let fourth = try await token()
    try await house.change(.setPassword("ann", try await house.record("secret")))
    await #expect(throws: ClientError.self) { try await house.identify(fourth) }
  }

  @Test("a token that somebody changed or made up is none", arguments: 0..<60)
  func forged(place: Int) async throws {
    let house = try await house()
    var text = Array(try await house.logIn("ann", "secret").text.utf8)
    text[place] = text[place] == UInt8(ascii: "A") ? UInt8(ascii: "B") : UInt8(ascii: "A")
    await #expect(throws: ClientError.self) { try await house.identify(.token(text[...])) }
  }

  @Test("a thousand clients with one password, and a hundred with their own, all log in at once")
  func crowd() async throws {
    let house = try await house()
    for number in 0..<100 {
      try await house.change(.addUser("u\(number)", password: try await house.record("p\(number)")))
    }
    let logins = (0..<1000).map { _ in ("ann", "secret") } + (0..<100).map { ("u\($0)", "p\($0)") }
    // In one iteration of the loop, so that none is done before the last has arrived.
    let results = try await house.loop.flatSubmit {
      let futures = logins.map { user, password in
        let promise = house.loop.makePromise(of: Bool.self)
        house.authenticator.logIn(user, password: Array(password.utf8)[...], isWanted: { true }) {
          promise.succeed((try? $0.get()) != nil)
        }
        return promise.futureResult
      }
      return EventLoopFuture.whenAllSucceed(futures, on: house.loop)
    }.get()
    #expect(results.count { $0 } == logins.count)
  }

  @Test("a cached login serves no other user or password")
  func cache() async throws {
    let house = try await house()
    try await house.change(.addUser("an", password: try await house.record("other")))
    _ = try await house.logIn("ann", "secret")
    await #expect(throws: ClientError.self) { try await house.logIn("an", "nsecret") }
    // an:nsecret
    let shifted = Credential.basic(Array("YW46bnNlY3JldA==".utf8)[...])
    await #expect(throws: ClientError.self) { try await house.identify(shifted) }
    await #expect(throws: ClientError.self) { try await house.logIn("ann", "other") }
  }

  @Test("a certificate lets in whom the cluster knows")
  func certificates() async throws {
    let house = try await house()
    #expect(try await house.identify(.certificate("ann")) == .user("ann", password: 0))
    await #expect(throws: ClientError.self) { try await house.identify(.certificate("bob")) }
  }
}
