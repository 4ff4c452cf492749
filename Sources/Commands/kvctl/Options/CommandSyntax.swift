internal import ArgumentParser
internal import FoundationEssentials

/// A command's options and arguments, as ArgumentParser describes them.
///
/// The parser accepts an empty value, which is usually an unset shell variable, and keeps only the
/// last of a repeated option. Rejecting both here covers every command, present and future.
struct CommandSyntax: Decodable {
  struct Parameter: Decodable {
    struct Name: Decodable {
      let name: String
    }

    enum Kind: String, Decodable { case positional, option, flag }

    let kind: Kind
    let names: [Name]?
    let valueName: String
    let isRepeating: Bool
    let parsingStrategy: String

    fileprivate func isEmpty(_ value: String) -> Bool {
      let isList = valueName.hasSuffix("…") || valueName == "list"
      return isList ? CommandSyntax.isBlank(value) : value.isEmpty
    }
  }

  let arguments: [Parameter]

  init(of command: any ParsableCommand.Type) throws {
    struct Document: Decodable {
      let command: CommandSyntax
    }
    self = try JSONDecoder().decode(Document.self, from: Data(command._dumpHelp().utf8)).command
  }

  /// A cheap test of whether `check` might reject the arguments. It lets most command lines skip
  /// building a `CommandSyntax`, which takes as long as a whole `kvctl put`.
  static func needsCheck(_ words: ArraySlice<String>) -> Bool {
    let names = words.prefix { $0 != "--" }.compactMap(option).map { $0.name.trimmingPrefix("no-") }
    let mayRepeat = names.contains { name in
      names.count { $0 == name || name.count == 1 && $0.first == name.first } > 1
    }
    return mayRepeat || words.contains { isBlank(option($0)?.value ?? $0) }
  }

  /// Throws if a value is empty, or an option is repeated that takes only one value.
  /// - Parameter words: The arguments after the command's name.
  func check(_ words: ArraySlice<String>) throws {
    var (rest, values) = (words, [String]())
    var given: [String: String] = [:]
    while let word = rest.popFirst(), word != "--" {
      guard let (name, attached) = Self.option(word) else {
        values.append(word)
        continue
      }
      // The parser reports an unknown option and a missing value.
      guard let parameter = parameter(named: name) else { return }
      let spelling = String(word.prefix { $0 != "=" })
      if parameter.kind == .flag {
        let earlier = given.updateValue(name, forKey: String(name.trimmingPrefix("no-")))
        guard let earlier, earlier != name else { continue }
        throw ValidationError("Specify --\(earlier) or \(spelling), not both.")
      }
      guard let value = attached ?? rest.popFirst() else { return }
      // Leave empty range bounds to `KeySelection`, which allows them with --all.
      let selectsKeys =
        ["prefix", "start", "end"].contains(name) && self.parameter(named: "all") != nil
      guard selectsKeys || !parameter.isEmpty(value) else {
        throw ValidationError("\(spelling) is empty; give it a value, or omit it.")
      }
      // The message has no values, because they may be passwords.
      guard
        given.updateValue(name, forKey: parameter.names?[0].name ?? name) == nil
          || parameter.isRepeating
      else {
        throw ValidationError("\(spelling) is given twice, but takes one value; keep only one.")
      }
    }
    let positionals = arguments.filter { $0.kind == .positional }
    let own = positionals.filter { $0.parsingStrategy != "postTerminator" }
    if own.count == positionals.count { values += rest }
    for (index, value) in values.enumerated() {
      guard let parameter = index < own.count ? own[index] : own.last, parameter.isEmpty(value),
        !["key", "prefix", "value"].contains(parameter.valueName)
      else { continue }
      throw ValidationError("The argument <\(parameter.valueName)> is empty.")
    }
  }

  private func parameter(named name: String) -> Parameter? {
    arguments.first { $0.names?.contains { $0.name == name } == true }
  }

  /// Splits `--name=value`, `--name` or `-n`. Returns nil for any other word, such as `-` or `-5`.
  static func option(_ word: String) -> (name: String, value: String?)? {
    let text = word.drop { $0 == "-" }
    guard word.first == "-", text.first?.isLetter == true else { return nil }
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    return (String(parts[0]), parts.count > 1 ? String(parts[1]) : nil)
  }

  private static func isBlank(_ text: String) -> Bool {
    text.allSatisfy { $0 == "," || $0.isWhitespace }
  }
}
