import ClusterHarness
import JSONText
import KeyValueClient
import Testing

@testable import Histories

/// The requests and commands that a release's clients rely on, each with its recorded response.
///
/// A current response may add object fields, headers, methods and metrics. The placeholder `·int`
/// matches any integer.
struct APIContract {
  /// A request or a command, and the release's response.
  struct RecordedStep: CustomStringConvertible {
    let fields: [HistoryValue]
    let response: HistoryValue

    var isCommand: Bool { fields.first?.word == "kvctl" }
    var arguments: [String] { fields[1].list?.compactMap(\.word) ?? [] }
    /// 0.4.0 did not accept `-o json` for two balancer commands. They now succeed, which would also
    /// change the responses of later steps.
    var recordsRejectedJSONOption: Bool {
      isCommand && arguments.first == "balancer" && arguments.suffix(2) == ["-o", "json"]
        && response["exit"] == .integer(2)
    }
    var description: String { fields.map(\.description).joined(separator: " ") }
  }

  let steps: [RecordedStep]

  init(_ release: ReleaseFixture) throws {
    let document = try HistoryValue(json: TextFile.bytes(of: release.directory + "/contract.json"))
    steps = try #require(document.list).map { item in
      RecordedStep(fields: try #require(item["step"]?.list), response: try #require(item["answer"]))
    }
  }

  /// Lists the values of `old` that are missing or different in `new`, each with its JSON path.
  static func violations(_ old: HistoryValue?, _ new: HistoryValue?, at path: String = "")
    -> [String]
  {
    guard let old else { return [] }
    guard let new else { return ["\(path) is gone"] }
    if case .text(let placeholder) = old, placeholder.hasPrefix("·") {
      let (was, now) = (placeholder.dropFirst(), new.kind)
      return was == now || was == "NoneType" || now == "NoneType" ? [] : ["\(path) is \(new)"]
    }
    // A node's version names its commit.
    if path.hasSuffix(".version"), old.word != nil, new.word != nil { return [] }
    // The default limit follows the machine's memory.
    if path.hasSuffix(".memory_limit_bytes"), new.kind == old.kind { return [] }
    if let members = old.map, new.map != nil {
      return members.flatMap { member in
        let name = member.key.word ?? ""
        return violations(member.value, new[name], at: "\(path).\(name)")
      }
    }
    if let items = old.list, let others = new.list, items.count == others.count {
      return zip(items, others).enumerated().flatMap {
        violations($0.element.0, $0.element.1, at: "\(path)[\($0.offset)]")
      }
    }
    return old == new ? [] : ["\(path) was \(old), is \(new)"]
  }
}
