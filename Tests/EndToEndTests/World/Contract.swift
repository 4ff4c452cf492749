import JSONText
import KeyValueClient
import Testing

@testable import Histories

/// What programs written against a release rely on: requests and commands, each with its answer.
///
/// An answer may say more today: members of an object, headers, methods, metrics. Where the release
/// wrote `·int`, any whole number will do.
struct Contract {
  /// A request or a command, and what the release answered.
  struct Step: CustomStringConvertible {
    let words: [HistoryValue]
    let answer: HistoryValue

    var isCommand: Bool { words.first?.word == "kvctl" }
    var arguments: [String] { words[1].list?.compactMap(\.word) ?? [] }
    var description: String { words.map(\.description).joined(separator: " ") }
  }

  let steps: [Step]

  init(_ release: Release) throws {
    let document = try HistoryValue(json: Folder.read(release.folder + "/contract.json"))
    steps = try #require(document.list).map { item in
      Step(words: try #require(item["step"]?.list), answer: try #require(item["answer"]))
    }
  }

  /// What is missing in `new` or different from `old`, each with its place.
  static func breaks(_ old: HistoryValue?, _ new: HistoryValue?, at place: String = "") -> [String]
  {
    guard let old else { return [] }
    guard let new else { return ["\(place) is gone"] }
    if case .text(let mark) = old, mark.hasPrefix("·") {
      let (was, now) = (mark.dropFirst(), new.kind)
      return was == now || was == "NoneType" || now == "NoneType" ? [] : ["\(place) is \(new)"]
    }
    // A node's version names its commit.
    if place.hasSuffix(".version"), old.word != nil, new.word != nil { return [] }
    if let members = old.map, new.map != nil {
      return members.flatMap { member in
        let name = member.key.word ?? ""
        return breaks(member.value, new[name], at: "\(place).\(name)")
      }
    }
    if let items = old.list, let others = new.list, items.count == others.count {
      return zip(items, others).enumerated().flatMap {
        breaks($0.element.0, $0.element.1, at: "\(place)[\($0.offset)]")
      }
    }
    return old == new ? [] : ["\(place) was \(old), is \(new)"]
  }
}
