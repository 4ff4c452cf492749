import ArgumentParser
import Testing

@testable import kvctl

@Suite("The examples in kvctl's help")
struct HelpExampleTests {
  @Test("every command has one, and each parses as that command")
  func everyCommand() {
    for command in Self.leaves(of: Kvctl.self) {
      let name = String(reflecting: command)
      let examples = Self.examples(in: command.configuration.discussion)
      #expect(!examples.isEmpty, "\(name) has no example")
      for example in examples {
        #expect(example.hasPrefix("  kvctl "), "\(example)")
        let arguments = Array(Self.words(of: example).dropFirst())
        do {
          // The second parse also reorders the arguments, as the kvctl executable does.
          for parsed in [try Kvctl.parseAsRoot(arguments), try Kvctl.parsed(arguments)] {
            #expect(String(reflecting: type(of: parsed)) == name, "\(example)")
          }
        } catch {
          Issue.record("\(example): \(Kvctl.message(for: error))")
        }
      }
    }
  }

  @Test("every command accepts -o json")
  func jsonOutput() throws {
    for command in Self.leaves(of: Kvctl.self) {
      let example = try #require(Self.examples(in: command.configuration.discussion).first)
      let arguments = ["-o", "json"] + Self.words(of: example).dropFirst().prefix { $0 != "-o" }
      #expect(throws: Never.self, "\(example)") { try Kvctl.parsed(arguments) }
    }
  }

  @Test("fit in 80 columns, because a wrapped one cannot be pasted")
  func width() {
    for command in Self.leaves(of: Kvctl.self) {
      for line in Self.exampleLines(in: command.configuration.discussion) {
        #expect(line.count < 80, "\(line)")
      }
    }
  }

  @Test("are split into words as by a shell")
  func splitting() {
    let examples = Self.examples(in: "Text.\n\nExamples:\n  a 'b c' \\\n    \"\" d | e\n  f > g")
    #expect(examples.map(Self.words) == [["a", "b c", "", "d"], ["f"]])
  }

  static func leaves(of command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
    let children = command.configuration.subcommands
    return children.isEmpty ? [command] : children.flatMap { leaves(of: $0) }
  }

  private static func exampleLines(in discussion: String) -> [Substring] {
    Array(discussion.split(separator: "\n").drop { $0 != "Examples:" }.dropFirst())
  }

  /// A line that ends with a backslash continues on the next.
  static func examples(in discussion: String) -> [String] {
    var examples: [String] = []
    for line in exampleLines(in: discussion) {
      if let last = examples.last, last.hasSuffix("\\") {
        examples[examples.count - 1] = String(last.dropLast() + line)
      } else {
        examples.append(String(line))
      }
    }
    return examples
  }

  /// The words before the first pipe or redirection, without their quotes.
  static func words(of example: String) -> [String] {
    var words: [String] = []
    var word: String?
    var quote: Character?
    for character in example.prefix(while: { !"|<>".contains($0) }) + " " {
      if character == quote {
        quote = nil
      } else if quote == nil, character == "'" || character == "\"" {
        quote = character
        word = word ?? ""
      } else if quote == nil, character == " " {
        if let word { words.append(word) }
        word = nil
      } else {
        word = (word ?? "") + String(character)
      }
    }
    return words
  }
}
