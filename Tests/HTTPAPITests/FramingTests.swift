import BinaryCodec
import Determinism
import NIOCore
import NIOEmbedded
import NIOHTTP1
import TestTraits
import Testing

@testable import HTTPAPI

@Suite("Framing: where requests begin and end (RFC 9112)")
struct FramingTests {
  /// A parser's output: one string per request head and one per complete body.
  private struct ParseResult: Equatable {
    var requests: [String] = []
    var isRejected = false
  }

  private func parse(_ parts: [[UInt8]], _ limits: HTTPAPI.Limits = Limits()) -> ParseResult {
    var decoder = RequestDecoder(limits)
    var result = ParseResult()
    var buffer = ByteBuffer()
    var body: [UInt8] = []
    do throws(FramingError) {
      for part in parts {
        buffer.writeBytes(part)
        while let event = try decoder.next(&buffer) {
          switch event {
          case .head(let head):
            let target = String(decoding: head.target, as: UTF8.self)
            let length = head.fields.contentLength.map(String.init) ?? "-"
            result.requests.append(
              "\(head.method.name) \(target) \(length) \(head.fields.isChunked)")
          case .part(let part): body += Array(part.readableBytesView)
          case .end:
            result.requests.append("body \(body)")
            body = []
          }
        }
      }
    } catch {
      result.isRejected = true
    }
    return result
  }

  private func parse(_ text: String) -> ParseResult { parse([Array(text.utf8)]) }

  @Test(
    "ambiguous framing is rejected",
    arguments: [
      "GET / HTTP/1.1\nHost: q\n\n", "GET / HTTP/1.1\r\nHost: q\n\r\n",
      "GET  / HTTP/1.1\r\n\r\n", "GET / HTTP/1.1 \r\n\r\n", " GET / HTTP/1.1\r\n\r\n",
      "GET / a HTTP/1.1\r\n\r\n", "GET / HTTP/1.1\r\nHost : q\r\n\r\n",
      "GET / HTTP/1.1\r\n Host: q\r\n\r\n", "GET / HTTP/1.1\r\nHost: q\r\n more\r\n\r\n",
      "GET / HTTP/1.1\r\nA: b\u{0}c\r\n\r\n", "GET / HTTP/1.1\r\nA: b\rc\r\n\r\n",
      "GET / HTTP/1.1\r\nA\u{7f}: b\r\n\r\n", "G(T / HTTP/1.1\r\n\r\n",
      "GET / http/1.1\r\n\r\n", "GET / HTTP/1.10\r\n\r\n", "GET / HTTP/0.9\r\n\r\n",
      "PUT / HTTP/1.1\r\nContent-Length: +1\r\n\r\n", "PUT / HTTP/1.1\r\nContent-Length: \r\n\r\n",
      "PUT / HTTP/1.1\r\nContent-Length: 1, 1\r\n\r\n",
      "PUT / HTTP/1.1\r\nContent-Length: 0x1\r\n\r\n",
      "PUT / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\n",
      "PUT / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n",
      "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked, chunked\r\n\r\n",
      "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n",
      "PUT / HTTP/1.1\r\nTransfer-Encoding: xchunked\r\n\r\n",
      "PUT / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n",
      "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\n",
      "PUT / HTTP/1.1\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n",
    ])
  func ambiguous(_ text: String) {
    #expect(parse(text) == ParseResult(requests: [], isRejected: true))
  }

  @Test(
    "malformed chunks are rejected",
    arguments: [
      "\r\n", "-1\r\n", "0x1\r\n", " 1\r\na\r\n", "1 1\r\n", "g\r\n", "1\na\r\n",
      "1;\u{1}\r\na\r\n",
      "1\r\nab\r\n", "1\r\na\n\r", "1\r\na\r\r", "8000000000000000\r\n",
      "0\r\n x\r\n\r\n", "0\r\nx\r\n\r\n",
    ])
  func chunks(_ text: String) {
    let result = parse("PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" + text)
    #expect(result.isRejected)
    #expect(!result.requests.contains { $0.hasPrefix("body") })
  }

  @Test("chunks, their extensions and a trailer make one body")
  func trailer() {
    let text =
      "\r\nPUT /k HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n"
      + "3;name=\"a value\"\r\nabc\r\n00A \r\n0123456789\r\n0\r\nContent-Length: 5\r\n\r\n"
      + "GET / HTTP/1.1\r\n\r\n"
    #expect(
      parse(text).requests == [
        "PUT /k - true", "body \(Array("abc0123456789".utf8))", "GET / - false", "body []",
      ])
  }

  @Test("header limits apply however the input is split")
  func bounds() {
    var limits = HTTPAPI.Limits()
    limits.headerFieldBytes = 40
    limits.headerBytes = 100
    limits.headerCount = 3
    let line = "GET / HTTP/1.1\r\n"
    let long = "a: " + String(repeating: "x", count: 35) + "\r\n"
    #expect(parse([Array((line + long + "\r\n").utf8)], limits).requests.count == 2)
    for text in [
      line + "b" + long + "\r\n", line + "b" + long.dropLast() + "xx", line + long + long + long,
      line + "a:\r\nb:\r\nc:\r\nd:\r\n\r\n", String(repeating: "\r\n", count: 51),
    ] {
      #expect(
        parse([Array(text.utf8)], limits) == ParseResult(requests: [], isRejected: true), "\(text)")
      #expect(parse(text.utf8.map { [$0] }, limits) == ParseResult(requests: [], isRejected: true))
    }
  }

  private static let sampleRequests =
    "PUT /v1/kv/a%20b HTTP/1.1\r\nHost: q\r\nConnection: x, y\r\nContent-Length: 3\r\n\r\nabc"
    + "POST /v1/txn HTTP/1.1\r\nHost: q\r\nTransfer-Encoding: chunked\r\n\r\n"
    + "4\r\n0123\r\n1;a=b\r\nx\r\n0\r\nend: 1\r\n\r\n"
    + "GET /v1/kv?prefix=a HTTP/1.0\r\nConnection: Keep-Alive\r\nX: \u{e9}\r\n\r\n"

  @Test("parsing does not depend on socket read boundaries")
  func splitInput() {
    var random = SeededRandom(seed: 7)
    for round in 0..<3000 {
      var bytes = Array(Self.sampleRequests.utf8)
      for _ in 0..<min(round, 2) {
        bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
      }
      let whole = parse([bytes])
      #expect(parse(bytes.map { [$0] }) == whole)
      let cut = Int(random.below(UInt64(bytes.count)))
      #expect(parse([Array(bytes[..<cut]), Array(bytes[cut...])]) == whole)
    }
  }

  // llhttp stands in for a proxy that parses the same bytes in front of this server.
  private func parseWithLLHTTP(_ bytes: [UInt8]) throws -> ParseResult {
    let channel = EmbeddedChannel(
      handler: ByteToMessageHandler(HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes)))
    var result = ParseResult()
    do { try channel.writeInbound(ByteBuffer(bytes: bytes)) } catch { result.isRejected = true }
    var body: [UInt8] = []
    while let part = try channel.readInbound(as: HTTPServerRequestPart.self) {
      switch part {
      case .head(let head):
        let declared = head.headers["content-length"].first ?? "-"
        let length = Int(declared.filter(\.isNumber)).map(String.init) ?? "-"
        let isChunked = head.headers.contains(name: "transfer-encoding")
        let method = RequestMethod(Array(head.method.rawValue.utf8).span)
        result.requests.append(
          "\(method.name) \(head.uri) \(length) \(isChunked)")
      case .body(let part): body += Array(part.readableBytesView)
      case .end:
        result.requests.append("body \(body)")
        body = []
      }
    }
    _ = try? channel.finish(acceptAlreadyClosed: true)
    return result
  }

  @Test("llhttp finds the same requests in any accepted input", .optimized)
  func matchesLLHTTP() throws {
    var random = SeededRandom(seed: 11)
    let specialBytes = Array("\r\n\t :;,/0159afx\u{0}".utf8)
    var (accepted, rejected, equal) = (0, 0, 0)
    for _ in 0..<6000 {
      var bytes = Array(Self.sampleRequests.utf8)
      for _ in 0...random.below(3) {
        let index = Int(random.below(UInt64(bytes.count)))
        switch random.below(3) {
        case 0: bytes[index] = specialBytes[Int(random.below(UInt64(specialBytes.count)))]
        case 1: bytes.insert(specialBytes[Int(random.below(UInt64(specialBytes.count)))], at: index)
        default: bytes.remove(at: index)
        }
      }
      let ours = parse([bytes])
      if ours.isRejected { rejected += 1 } else { accepted += 1 }
      let theirs = try parseWithLLHTTP(bytes)
      let common = min(ours.requests.count, theirs.requests.count)
      guard ours.requests[..<common] == theirs.requests[..<common] else {
        Issue.record("\(ours) but \(theirs) of \(String(decoding: bytes, as: UTF8.self))")
        return
      }
      // llhttp supports fewer methods and target forms, so it may stop earlier.
      if ours.requests.count == theirs.requests.count { equal += 1 }
    }
    #expect(accepted > 500)
    #expect(rejected > 500)
    #expect(equal > 500)
  }
}
