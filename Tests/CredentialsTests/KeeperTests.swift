import BinaryCodec
import ClientProtocol
import KeyValueStore
import NIOCore
import NIOPosix
import RaftTypes
import TestTraits
import Testing

@testable import Credentials

/// A keeper on a loop of its own, whose users stand in a store.
private final class House: @unchecked Sendable {
  let loop: any EventLoop
  let keeper: Keeper
  var store = Store()
  var time: UInt64 = 1_000_000

  init() {
    loop = MultiThreadedEventLoopGroup.singleton.next()
    let clock = Clock()
    self.clock = clock
    keeper = Keeper(on: loop, strength: (1, 1)) { clock.time }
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
      self.keeper.follow(self.store.rights)
    }.get()
  }

  func record(_ password: String) async throws -> PasswordRecord {
    try await ask { self.keeper.record(Array(password.utf8)[...], $0) }
  }

  func identify(_ proof: Proof) async throws -> Caller {
    try await ask { self.keeper.identify(proof, $0) }
  }

  func signIn(_ user: String, _ password: String) async throws -> SignIn {
    try await ask { self.keeper.signIn(user, Array(password.utf8)[...], $0) }
  }

  private func ask<Value: Sendable>(
    _ body: @escaping @Sendable (@escaping (Result<Value, ClientError>) -> Void) -> Void
  ) async throws -> Value {
    let promise = loop.makePromise(of: Value.self)
    loop.execute { body { promise.completeWith($0.mapError { $0 as any Error }) } }
    return try await promise.futureResult.get()
  }
}

@Suite("Who asks", .serialized, .realTime)
struct KeeperTests {
  /// `ann:secret`
  private static let basic = Proof.basic(Array("YW5uOnNlY3JldA==".utf8)[...])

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
    await #expect(throws: ClientError.self) { try await house.signIn("ann", "Secret") }
    await #expect(throws: ClientError.self) { try await house.signIn("bob", "secret") }
    try await house.change(.setPassword("ann", try await house.record("other")))
    await #expect(throws: ClientError.self) { try await house.identify(Self.basic) }
  }

  @Test("a token is judged by any node, and ends with time, the password and the rights")
  func tokens() async throws {
    let house = try await house()
    func token() async throws -> Proof {
      .token(Array(try await house.signIn("ann", "secret").token.utf8)[...])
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
    var text = Array(try await house.signIn("ann", "secret").token.utf8)
    text[place] = text[place] == UInt8(ascii: "A") ? UInt8(ascii: "B") : UInt8(ascii: "A")
    await #expect(throws: ClientError.self) { try await house.identify(.token(text[...])) }
  }

  @Test("a certificate lets in whom the cluster knows")
  func certificates() async throws {
    let house = try await house()
    #expect(try await house.identify(.certificate("ann")) == .user("ann", password: 0))
    await #expect(throws: ClientError.self) { try await house.identify(.certificate("bob")) }
  }
}
