import ClientProtocol
import Synchronization
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("A client with a password", .realTime)
struct TokenTests {
  private static let password = ClientCredentials.password(user: "ann", password: "secret")

  private func client(of server: ScriptedServer) -> KeyValueClient {
    KeyValueClient(ClientConfiguration(endpoints: [server.endpoint], credentials: Self.password))
  }

  /// Reads until a request carries `header`.
  private func read(
    with client: KeyValueClient, until header: String, at server: ScriptedServer
  ) async throws {
    for _ in 0..<1000 {
      #expect(try await client.get(ClientFixtures.key) != nil)
      if server.requests.last?.text.contains(header) == true { return }
      try await Task.sleep(for: .milliseconds(20))
    }
    Issue.record("no request had \(header)")
  }

  @Test("changes to a token, and logs in again when that is rejected")
  func token() async throws {
    let valid = Atomic(1)
    let server = try await ScriptedServer.start { _, request in
      let token = "t\(valid.load(ordering: .relaxed))"
      if request.line.hasPrefix("POST /v1/login") { return .ok(#"{"token":"\#(token)"}"#) }
      return [Self.password.authorization, "Bearer " + token].contains { request.text.contains($0) }
        ? .ok(ClientFixtures.found) : .error(401, "unauthenticated", outcome: "not_applied")
    }
    let client = client(of: server)
    try await read(with: client, until: "Bearer t1", at: server)
    valid.store(2, ordering: .relaxed)
    try await read(with: client, until: "Bearer t2", at: server)
    #expect(server.writeCount == 2)
  }

  @Test("does not log in for a single command, nor repeat a failed login at once")
  func logins() {
    let (cache, start) = (TokenCache(), ContinuousClock.now)
    let due = [0, 100, 600, 700, 59_000, 61_000].map {
      cache.isLoginDue(with: Self.password, at: start + .milliseconds($0))
    }
    #expect(due == [false, false, true, false, false, true])
  }

  @Test("never sends one user's token for another")
  func otherUser() {
    let cache = TokenCache()
    _ = cache.isLoginDue(with: Self.password, at: .now)
    cache.store("t", for: Self.password, at: .now)
    let other = ClientCredentials.password(user: "bob", password: "secret")
    #expect(cache.authorization(for: Self.password) == "Bearer t")
    #expect(cache.authorization(for: other) == other.authorization)
  }
}
