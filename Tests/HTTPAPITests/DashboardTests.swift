import ClientProtocol
import Foundation
import NIOCore
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("The dashboard")
struct DashboardTests {
  private static let browser =
    "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/webp,*/*;q=0.8"

  private func get(_ path: String, _ headers: String = Self.browser) throws -> ParsedResponse {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", path, headers)
    return try http.response()
  }

  @Test("/ returns HTML to browsers and the route list to other clients")
  func page() throws {
    let page = try get("/")
    #expect(page.headers["content-type"] == "text/html; charset=utf-8")
    #expect(page.text.hasPrefix("<!doctype html>"))
    for accept in ["*/*", "application/json", "text/html;q=0.5, application/json"] {
      #expect(try get("/", "Accept: \(accept)").text.hasPrefix(#"{"service":"quoin""#))
    }
  }

  @Test("nothing on the page comes from elsewhere, and no other page may frame it")
  func policy() throws {
    let page = try get("/")
    let policy = try #require(page.headers["content-security-policy"])
    #expect(policy.hasPrefix("default-src 'none'; "))
    #expect(policy.contains("frame-ancestors 'none'") && !policy.contains("unsafe"))
    #expect(!page.text.contains("//") && !page.text.contains("style=\""))
    #expect(page.text.firstMatch(of: #/ on[a-z]+=/#) == nil)
  }

  @Test("every file that the page and its modules name is there, and no other")
  func files() throws {
    var named: Set<String> = ["page.html"]
    for file in DashboardFile.all {
      let text = String(decoding: file.bytes, as: UTF8.self)
      for match in text.matches(of: /(?:"dashboard\/|from "\.\/)([a-z.]+)"/) {
        named.insert(String(match.output.1))
      }
    }
    #expect(named == Set(DashboardFile.all.map(\.name)))
    #expect(
      try get("/dashboard/page.js").headers["content-type"] == "text/javascript; charset=utf-8")
    #expect(try get("/dashboard/page.css").headers["content-type"] == "text/css; charset=utf-8")
    #expect(try get("/dashboard/passwd").status == 404)
  }

  @Test("every element that the modules look for is on the page")
  func elements() {
    let page = String(decoding: DashboardFile.page.bytes, as: UTF8.self)
    for file in DashboardFile.all {
      let text = String(decoding: file.bytes, as: UTF8.self)
      for match in text.matches(of: /(?:byId|setText)\("([a-z-]+)"/) {
        #expect(page.contains("id=\"\(match.output.1)\""), "\(file.name): \(match.output.1)")
      }
    }
  }
}

@Suite("GET /v1/cluster as events")
struct ClusterFeedTests {
  private func status(term: UInt64) -> ClientReply.Body {
    .status(
      ClusterStatus(
        cluster: ClusterID(0xbeef, epoch: 1), term: Term(term), leader: NodeID(1),
        revision: Revision(40), vip: nil, nodes: [.example(1, role: .leader)], canLose: 0))
  }

  private func text(_ http: EmbeddedHTTPConnection) throws -> String {
    String(decoding: try http.writes().flatMap { $0 }, as: UTF8.self)
  }

  @Test("the status is sent at once, on change, and periodically as a heartbeat")
  func changes() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/cluster", "Accept: text/event-stream")
    http.node.reply(status(term: 7))
    let first = try text(http)
    #expect(first.contains("Content-Type: text/event-stream") && first.contains(#""term":7"#))
    http.advance(.milliseconds(250))
    http.node.reply(status(term: 7))
    #expect(try text(http).isEmpty)
    http.advance(.milliseconds(250))
    http.node.reply(status(term: 8))
    #expect(try text(http).contains(#"data: {"cluster":"beef.1","term":8"#))
    for _ in 0..<8 {
      http.advance(.milliseconds(250))
      http.node.reply(status(term: 8))
    }
    #expect(try text(http).contains(#""term":8"#))
  }

  @Test("the stream stays open while no status is available; polling stops on close")
  func statusUnavailable() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/cluster", "Accept: text/event-stream")
    http.node.reply(.failed(.starting))
    #expect(try text(http).isEmpty && http.isOpen)
    http.advance(.milliseconds(250))
    #expect(http.node.pendingCalls.count == 1)
    http.node.reply(status(term: 7))
    #expect(try text(http).contains(#""term":7"#))
    http.closeOutput()
    http.advance(.seconds(5))
    #expect(http.node.pendingCalls.isEmpty)
  }
}
