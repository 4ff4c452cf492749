import Foundation
import Testing

@Suite("Documents")
struct DocumentTests {
  private static let documents: [String] = {
    let docs =
      (try? FileManager.default.subpathsOfDirectory(
        atPath: "\(SourceTree.repository.root)/docs")) ?? []
    return ["README.md", "CHANGELOG.md"]
      + docs.filter { $0.hasSuffix(".md") }.sorted().map { "docs/\($0)" }
  }()

  /// The pages of the libraries' DocC catalogs.
  private static let catalogPages = ["Sources", "Jepsen-style/Sources"].flatMap { top in
    let directory = "\(SourceTree.repository.root)/\(top)"
    let paths = (try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []
    return paths.filter { $0.contains(".docc/") && $0.hasSuffix(".md") }.sorted()
      .map { "\(top)/\($0)" }
  }

  @Test("every file that a document names exists", arguments: documents + catalogPages)
  func names(document: String) {
    let names = MarkdownPathExtractor.names(
      in: SourceTree.repository.text(of: document), at: document)
    for name in names where !SourceTree.repository.has(name) {
      Issue.record("\(document) names \(name)")
    }
  }

  @Test("every heading that a link names exists", arguments: documents)
  func anchors(document: String) {
    let repository = SourceTree.repository
    let directory = document.split(separator: "/").dropLast().map { "\($0)/" }.joined()
    for link in repository.text(of: document).matches(of: /\]\(([^):#]*)#([^)]+)\)/) {
      let page = repository.text(of: link.1.isEmpty ? document : directory + link.1)
      let anchors = page.split(separator: "\n").filter { $0.hasPrefix("#") }.map { heading in
        heading.drop { $0 == "#" || $0 == " " }.lowercased().replacing(" ", with: "-")
          .filter { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }
      }
      #expect(anchors.contains(String(link.2)), "\(document) links to \(link.1)#\(link.2)")
    }
  }

  @Test("docs/internals/PITFALLS.md tells of every pitfall that a source cites")
  func pitfalls() throws {
    let page = SourceTree.repository.text(of: "docs/internals/PITFALLS.md")
    let documented = Set(page.matches(of: /\n\| (\d+) \|/).map { $0.output.1 })
    #expect(documented.count > 60)
    let citation = /pitfalls? (\d+)(?:(?:, | and )(\d+))*/
    for file in SourceTree.repository.files {
      for match in file.lines.joined(separator: "\n").matches(of: citation) {
        for number in match.output.0.matches(of: /\d+/) where !documented.contains(number.output) {
          Issue.record("\(file.path) cites pitfall \(number.output)")
        }
      }
    }
  }

  @Test("every page and decision that a source, script or document cites exists")
  func citations() throws {
    let repository = SourceTree.repository
    let scripts = try FileManager.default.subpathsOfDirectory(atPath: "\(repository.root)/scripts")
    var texts = repository.files.map { ($0.path, $0.comments.joined(separator: "\n")) }
    for path in Self.documents + ["Package.swift"] + scripts.map({ "scripts/\($0)" }) {
      texts.append((path, repository.text(of: path)))
    }
    let pages = try FileManager.default.contentsOfDirectory(
      atPath: "\(repository.root)/docs/decisions")
    let decisions = Set(pages.compactMap { Int($0.prefix(4)) })
    for (path, text) in texts {
      for match in text.matches(of: /docs\/[A-Za-z0-9\/-]+\.md/)
      where !repository.has(String(match.0)) {
        Issue.record("\(path) cites \(match.0)")
      }
      for match in text.matches(of: /[Dd]ecision (\d+)/) {
        if let number = Int(match.1), !decisions.contains(number) {
          Issue.record("\(path) cites \(match.0)")
        }
      }
    }
  }

  /// The test sources. Every documented example must appear in one, so that CI compiles it.
  private static let compiled = SourceTree.repository.files.filter(\.isTest)
    .map { CodeExampleExtractor.unindented($0.lines.map { $0[...] }) }

  @Test("every example in Swift, in documents and docstrings, is one that the gate compiles")
  func examples() {
    let pages = ["Jepsen-style/README.md"] + Self.documents + Self.catalogPages
    var shown = pages.map { page in
      (page, CodeExampleExtractor.examples(inDocument: SourceTree.repository.text(of: page)))
    }
    shown += SourceTree.repository.files.filter { $0.isSwift && !$0.isTest }.map { file in
      (file.path, CodeExampleExtractor.examples(inDocstringsOf: file.lines.joined(separator: "\n")))
    }
    #expect(shown.map(\.1.count).reduce(0, +) > 10)
    for (page, examples) in shown {
      for example in examples
      where !Self.compiled.contains(where: { CodeExampleExtractor.appears(example, in: $0) }) {
        Issue.record("\(page) shows what no test compiles: \(example.joined(separator: "\n"))")
      }
    }
  }

  @Test("examples are told from other text, and found where they are compiled")
  func readingExamples() {
    let docstring = """
      /// Says more:
      ///
      ///     let a = 1
      ///     print(a)
      ///
      /// - Parameter b: what
      ///     goes on here.
      """
    let found = CodeExampleExtractor.examples(inDocstringsOf: docstring)
    #expect(found.map(CodeExampleExtractor.unindented) == ["\nlet a = 1\nprint(a)\n"])
    let document = "Text\n```swift\nlet a = 1\n```\n```sh\nlet b\n```\n"
    let example = CodeExampleExtractor.examples(inDocument: document)
    #expect(example == [["let a = 1"]])
    let source = CodeExampleExtractor.unindented(["func f() {", "  let a = 1", "}"])
    #expect(CodeExampleExtractor.appears(example[0], in: source))
    #expect(!CodeExampleExtractor.appears(["let a = 2"], in: source))
  }

  @Test("links are resolved beside their document")
  func reading() {
    let text = """
      See [that](pictures/put.svg) and [there](https://example.org/a/b), in `scripts/up --detach`,
      `Sources/Storage/WriteAheadLog`, `/v1/kv` and `a/b`.
      """
    #expect(
      MarkdownPathExtractor.names(in: text, at: "docs/A.md") == [
        "docs/pictures/put.svg", "scripts/up", "Sources/Storage/WriteAheadLog",
      ])
    #expect(!SourceTree.repository.has("scripts/sideways"))
  }
}
