import KeyValueClient
import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("The token that kvctl login keeps")
struct LoginFileTests {
  @Test("is shown at any of the endpoints that it was got for, and at no other")
  func endpoints() {
    let (a, b, c) = (
      Endpoint(host: "a", port: 1), Endpoint(host: "b", port: 1), Endpoint(host: "c", port: 1)
    )
    #expect(LoginFile.isGood("\(a),\(b)", at: [b]))
    #expect(!LoginFile.isGood("\(a),\(b)", at: [b, c]))
  }

  @Test("is not sent in the clear if it was obtained over TLS")
  func noDowngrade() throws {
    let (plain, secure) = (try #require(Endpoint("a:1")), try #require(Endpoint("https://a:1")))
    #expect(LoginFile.isGood("https://a:1", at: [secure]))
    #expect(LoginFile.isGood("a:1", at: [secure]))
    #expect(!LoginFile.isGood("https://a:1", at: [plain]))
  }
}
