import KeyValueClient
import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("The token that kvctl login keeps")
struct LoginFileTests {
  @Test("is sent only to the endpoints that it was obtained for")
  func endpoints() {
    let (a, b, c) = (
      Endpoint(host: "a", port: 1), Endpoint(host: "b", port: 1), Endpoint(host: "c", port: 1)
    )
    #expect(LoginTokenFile.isUsable("\(a),\(b)", at: [b]))
    #expect(!LoginTokenFile.isUsable("\(a),\(b)", at: [b, c]))
  }

  @Test("is not sent in the clear if it was obtained over TLS")
  func noDowngrade() throws {
    let (plain, secure) = (try #require(Endpoint("a:1")), try #require(Endpoint("https://a:1")))
    #expect(LoginTokenFile.isUsable("https://a:1", at: [secure]))
    #expect(LoginTokenFile.isUsable("a:1", at: [secure]))
    #expect(!LoginTokenFile.isUsable("https://a:1", at: [plain]))
  }
}
