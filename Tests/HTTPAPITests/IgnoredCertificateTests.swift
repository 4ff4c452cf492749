import ClientProtocol
import ClientServices
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("A node that has not learned yet that authentication is enabled")
struct IgnoredCertificateTests {
  @Test("lets a client with a certificate retry", arguments: [(true, 503), (false, 401)])
  func write(hasCertificate: Bool, status: Int) throws {
    let http = try EmbeddedHTTPConnection()
    let connection = try #require(http.listener.connections.values.first)
    connection.certificate = hasCertificate ? .certificate("ann") : nil
    try http.request("PUT", "/v1/kv/a")
    http.node.reply(.written(CommandResult(revision: Revision(1), outcome: .refused(.notSignedIn))))
    #expect(try http.response().status == status)
  }
}
