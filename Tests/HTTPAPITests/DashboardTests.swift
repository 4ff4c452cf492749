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

  private func get(_ path: String, _ headers: String = Self.browser) throws -> Response {
    let talk = try Conversation()
    try talk.request("GET", path, headers)
    return try talk.response()
  }

  @Test("browsers get a page at /, everybody else the routes")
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
    for file in DashboardFile.allCases {
      let text = String(decoding: file.bytes, as: UTF8.self)
      for match in text.matches(of: /(?:"dashboard\/|from "\.\/)([a-z.]+)"/) {
        named.insert(String(match.output.1))
      }
    }
    #expect(named == Set(DashboardFile.allCases.map(\.rawValue)))
    #expect(
      try get("/dashboard/page.js").headers["content-type"] == "text/javascript; charset=utf-8")
    #expect(try get("/dashboard/page.css").headers["content-type"] == "text/css; charset=utf-8")
    #expect(try get("/dashboard/passwd").status == 404)
  }

  @Test("every element that the modules look for is on the page")
  func elements() {
    let page = String(decoding: DashboardFile.page.bytes, as: UTF8.self)
    for file in DashboardFile.allCases {
      let text = String(decoding: file.bytes, as: UTF8.self)
      for match in text.matches(of: /(?:byId|setText)\("([a-z-]+)"/) {
        #expect(page.contains("id=\"\(match.output.1)\""), "\(file.rawValue): \(match.output.1)")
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

  private func text(_ talk: Conversation) throws -> String {
    String(decoding: try talk.writes().flatMap { $0 }, as: UTF8.self)
  }

  @Test("the status comes at once, then when it has changed, and sometimes to say that all is well")
  func changes() throws {
    let talk = try Conversation()
    try talk.request("GET", "/v1/cluster", "Accept: text/event-stream")
    talk.node.reply(status(term: 7))
    let first = try text(talk)
    #expect(first.contains("Content-Type: text/event-stream") && first.contains(#""term":7"#))
    talk.pass(.milliseconds(250))
    talk.node.reply(status(term: 7))
    #expect(try text(talk).isEmpty)
    talk.pass(.milliseconds(250))
    talk.node.reply(status(term: 8))
    #expect(try text(talk).contains(#"data: {"cluster":"beef.1","term":8"#))
    for _ in 0..<8 {
      talk.pass(.milliseconds(250))
      talk.node.reply(status(term: 8))
    }
    #expect(try text(talk).contains(#""term":8"#))
  }

  @Test("while nobody can say, the line stays open; the node is left alone once it is closed")
  func silence() throws {
    let talk = try Conversation()
    try talk.request("GET", "/v1/cluster", "Accept: text/event-stream")
    talk.node.reply(.failed(.starting))
    #expect(try text(talk).isEmpty && talk.isOpen)
    talk.pass(.milliseconds(250))
    #expect(talk.node.asked.count == 1)
    talk.node.reply(status(term: 7))
    #expect(try text(talk).contains(#""term":7"#))
    talk.sendEnd()
    talk.pass(.seconds(5))
    #expect(talk.node.asked.isEmpty)
  }
}
