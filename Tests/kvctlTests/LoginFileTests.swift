import KeyValueClient
import Testing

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
}
