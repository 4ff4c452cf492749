import ClusterHarness
import JSONText
import KeyValueClient
import Testing

@testable import Histories

/// Replays the steps of an API contract against a cluster.
struct APIContractRunner {
  let cluster: Cluster
  let node: Int
  /// The values of the `@lease`, `@token` and `@id` placeholders, taken from the latest responses.
  var received: [String: String] = [:]

  mutating func violations(_ step: APIContract.RecordedStep) async throws -> [String] {
    if step.isCommand { return try await command(step) }
    let method = try #require(step.fields[0].word)
    let path = substitute(try #require(step.fields[1].word))
    let connection = try RawConnection(cluster.endpoint(node))
    let old = step.response
    // An HTTP/1.0 stream is not chunked, and ends when the connection closes.
    let version = old["lines"] == nil ? "1.1" : "1.0"
    try connection.send(
      request("\(method) \(path) HTTP/\(version)", step.fields[2].map ?? [], step.fields[3]))
    let reply = try #require(try connection.reply(hasBody: method != "HEAD"))
    if method == "POST", reply.status < 300, let document = try? HistoryValue(json: reply.body) {
      for name in ["lease", "token", "id"] {
        if let value = document[name] { received[name] = value.word ?? value.description }
      }
    }
    var found = APIContract.violations(old["status"], .integer(Int64(reply.status)), at: "status")
    for header in old["headers"]?.map ?? [] {
      let name = header.key.word ?? ""
      let (was, now) = (header.value.word ?? "", reply.headers[name] ?? "")
      let isCompatible = name == "allow" ? tokens(was).isSubset(of: tokens(now)) : was == now
      if !isCompatible { found.append("\(name) was \(was), is \(now)") }
    }
    if let document = old["json"] {
      found += APIContract.violations(document, try HistoryValue(json: reply.body), at: "the body")
    }
    if let lines = old["lines"] {
      let now = try connection.readText { _ in false }.split(separator: "\n")
      found += APIContract.violations(
        lines, .list(try now.map { try HistoryValue(json: Array($0.utf8)) }), at: "the stream")
    }
    if let text = old["body"]?.word, Array(text.utf8) != reply.body {
      found.append("the body was \(text), is \(reply.text)")
    }
    let metrics = old["metrics"]?.list?.compactMap(\.word) ?? []
    return found + metrics.filter { !reply.text.contains("# TYPE \($0) ") }.map { "\($0) is gone" }
  }

  private func command(_ step: APIContract.RecordedStep) async throws -> [String] {
    let input = "\(cluster.scratch.path)/input\(cluster.nextRun())"
    try TestDirectory.write(Array((step.fields[2].word ?? "").utf8), to: input)
    // A new home directory has none of the developer's contexts.
    let environment = [
      "QUOIN_ENDPOINTS=\(cluster.endpoint(node))", "HOME=\(cluster.scratch.path)",
      "XDG_CONFIG_HOME=\(cluster.scratch.path)/.config",
    ]
    let kvctl = try ExecutablePaths.find().kvctl
    let run = try await cluster.run(
      "/usr/bin/env", environment + [kvctl] + step.arguments, input: input)
    let old = step.response
    var found = APIContract.violations(old["exit"], .integer(Int64(run.code)), at: "exit status")
    if let document = old["json"] {
      let line = run.output.prefix { $0 != "\n" }
      found += APIContract.violations(
        document, try HistoryValue(json: Array(line.utf8)), at: "output")
    }
    let hasNumbers = ["leader", "compact"].contains(step.arguments.first)
    let output = hasNumbers ? run.output.replacing(#/\d+/#, with: "N") : run.output
    if let text = old["output"]?.word, text != output {
      found.append("the output was \(text), is \(output)")
    }
    return found
  }

  private func substitute(_ text: String) -> String {
    received.reduce(text) { $0.replacing("@\($1.key)", with: $1.value) }
  }

  private func request(
    _ line: String, _ headers: [HistoryValue.Entry], _ body: HistoryValue
  ) -> [UInt8] {
    var text = "\(line)\r\nHost: localhost\r\n"
    for header in headers {
      text += "\(header.key.word ?? ""): \(substitute(header.value.word ?? ""))\r\n"
    }
    guard body != .null else { return Array("\(text)\r\n".utf8) }
    let content = body.word.map { Array(substitute($0).utf8) } ?? Self.json(body)
    return Array("\(text)Content-Length: \(content.count)\r\n\r\n".utf8) + content
  }

  private static func json(_ value: HistoryValue) -> [UInt8] {
    var writer = JSONWriter()
    value.append(to: &writer)
    return writer.bytes
  }

  private func tokens(_ list: String) -> Set<Substring> { Set(list.split { ", ".contains($0) }) }
}

extension HistoryValue {
  subscript(name: String) -> HistoryValue? { map?.first { $0.key.word == name }?.value }

  /// The Python type name, which the contract records for values that vary between runs.
  var kind: String {
    switch self {
    case .null: "NoneType"
    case .boolean: "bool"
    case .integer: "int"
    case .decimal: "float"
    case .text, .keyword: "str"
    case .list: "list"
    case .map: "dict"
    }
  }
}
