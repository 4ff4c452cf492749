import ClientServices
import Testing

@testable import HTTPAPI

@Suite("Requests for etcd's version 2 API")
struct EtcdVersion2Tests {
  @Test(
    "they get an error in version 2's format, whatever their credentials",
    arguments: ["GET /v2/keys/a?wait=true", "PUT /v2/keys/a", "GET /v2/machines", "GET /v2"],
    ["X-Nobody: 1", "Authorization: Basic YTpi"])
  func rejected(request: String, credential: String) throws {
    let http = try EmbeddedHTTPConnection()
    http.server.services.authenticator = NamedTokens()
    http.server.services.requiresAuthentication = true
    try http.send("\(request) HTTP/1.1\r\nHost: q\r\n\(credential)\r\n\r\n")
    let response = try http.response()
    #expect(response.status == 400 && response.field("errorCode") == "209")
    #expect(response.field("message")?.contains("version 2 API") == true)
    #expect(response.field("cause") != nil)
  }

  @Test("a similar path is unknown")
  func similar() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v22/keys")
    let response = try http.response()
    #expect(response.status == 404 && response.field("errorCode") == nil)
  }
}
