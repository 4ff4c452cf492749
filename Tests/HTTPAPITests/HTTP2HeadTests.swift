import ClientConnections
import Testing

@testable import HTTPAPI

@Suite("The header fields of an HTTP/2 request")
struct HTTP2HeadTests {
  private static let valid = [":method=GET", ":scheme=https", ":authority=quoin", ":path=/v1/kv/a"]

  private func parse(_ lines: [String]) -> RequestHead? {
    var fields = HTTP2Fields()
    for line in lines {
      let parts = Array(line.utf8).split(
        separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
      parts[0].withUnsafeBytes { name in
        parts[1].withUnsafeBytes { fields.append(name: name, value: $0) }
      }
    }
    return try? RequestHead(fields, HTTPAPI.Limits())
  }

  @Test("a valid request has the fields of HTTP/1")
  func accepted() {
    let head = parse(Self.valid + ["te=trailers", "host=quoin", "content-length=5", "x-empty="])
    #expect(head?.method == .get && head?.fields.contentLength == 5 && head?.fields.host != nil)
  }

  @Test(
    "a field that RFC 9113 forbids makes the request malformed",
    arguments: [
      "Accept=*/*", "a b=1", "a:b=1", "=1", "a= 1", "a=1\t", "a=1\r\nb: 2", "a=1\0",
      "connection=close", "keep-alive=1", "proxy-connection=1", "transfer-encoding=chunked",
      "upgrade=h2c", "te=gzip", "host=other", "content-length=-1", ":path=/again", ":status=200",
      ":protocol=websocket",
    ])
  func forbidden(field: String) { #expect(parse(Self.valid + [field]) == nil) }

  @Test("pseudo-headers are complete and come first")
  func pseudoHeaders() {
    for missing in [":method", ":scheme", ":path"] {
      #expect(parse(Self.valid.filter { !$0.hasPrefix(missing) }) == nil)
    }
    for path in ["", "v1", "*", "/a b"] {
      #expect(parse(Self.valid.dropLast() + [":path=\(path)"]) == nil)
    }
    #expect(parse(["accept=*/*"] + Self.valid) == nil)
  }
}
