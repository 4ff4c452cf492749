import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import NIOCore
import NIOPosix
import RaftTypes
import Testing

@testable import Credentials

/// An authenticator on an event loop, with the store that holds its users.
final class AuthenticatorHarness: @unchecked Sendable {
  let loop: any EventLoop
  let authenticator: UserAuthenticator
  var store = Store()
  /// The renewals that the authenticator has submitted, and that are not applied yet.
  var renewals: [AuthChange] = []

  let cache: CredentialCache

  deinit { cache.stop() }

  init(cache: CredentialCache = CredentialCache(), level: FeatureLevel = .newest) {
    self.cache = cache
    loop = MultiThreadedEventLoopGroup.singleton.next()
    let clock = ManualClock()
    self.clock = clock
    authenticator = UserAuthenticator(on: loop, cache: cache, strength: (1, 1)) { clock.time }
    apply(.level(level))
    authenticator.renew = { [unowned self] in renewals.append(.renewToken($0, $1)) }
  }

  final class ManualClock: @unchecked Sendable { var time: UInt64 = 1_000_000 }
  let clock: ManualClock

  func apply(_ payload: Payload) {
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: store.appliedIndex.next),
        logTime: LogTime(milliseconds: clock.time), payload: payload))
  }

  func change(_ changes: AuthChange...) async throws {
    try await loop.submit {
      let caller = self.store.requiresAuthentication ? Caller.cluster : nil
      self.apply(.command(Command(.auth(changes), caller: caller).encoded()[...]))
      self.authenticator.update(self.store.auth)
    }.get()
  }

  /// Moves the clock and the log's time, and applies the submitted renewals.
  func advance(hours: Double) async throws {
    for renewal in renewals { try await change(renewal) }
    renewals = []
    clock.time += UInt64(hours * 3_600_000)
    try await loop.submit {
      self.apply(.snapshotMark)
      self.authenticator.update(self.store.auth)
    }.get()
  }

  func record(_ password: String) async throws -> PasswordRecord {
    try await runOnLoop {
      self.authenticator.hash(Array(password.utf8)[...], isStillNeeded: { true }, $0)
    }
  }

  func identify(_ credential: Credential) async throws -> Caller {
    try await runOnLoop { self.authenticator.identify(credential, isStillNeeded: { true }, $0) }
  }

  func logIn(_ user: String, _ password: String) async throws -> AccessToken {
    try await runOnLoop {
      self.authenticator.logIn(
        user, password: Array(password.utf8)[...], isStillNeeded: { true }, $0)
    }
  }

  private func runOnLoop<Value: Sendable>(
    _ body: @escaping @Sendable (@escaping (Result<Value, ClientError>) -> Void) -> Void
  ) async throws -> Value {
    let promise = loop.makePromise(of: Value.self)
    loop.execute { body { promise.completeWith($0.mapError { $0 as any Error }) } }
    return try await promise.futureResult.get()
  }
}
