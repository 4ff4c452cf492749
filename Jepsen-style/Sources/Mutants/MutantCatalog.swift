import Foundation

/// All mutants of a working tree, sorted by name and numbered from 1.
package struct MutantCatalog: Sendable {
  package let mutants: [Mutant]
  /// The folder that holds Package.swift.
  let root: String

  /// The directory of the mutant files, relative to the package root.
  package static let directory = "Jepsen-style/Mutants"
  static let fileExtension = ".mutant"

  /// Reads every mutant below `root`.
  package init(root: String) throws(MutantError) {
    self.root = root
    let directory = "\(root)/\(Self.directory)"
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
      throw .unreadable(path: directory)
    }
    var mutants: [Mutant] = []
    for name in names.sorted() where name.hasSuffix(Self.fileExtension) {
      let text = try Self.text(of: "\(directory)/\(name)")
      mutants.append(
        try MutantFileParser.read(text, name: String(name.dropLast(Self.fileExtension.count))))
    }
    self.mutants = mutants
  }

  /// Returns each mutated source file with all of its mutants inserted. Throws if a mutant no
  /// longer matches the source.
  /// - Parameter tested: If true, inserts the mutants that a named test must detect. If false,
  ///   inserts those that the simulator must detect.
  package func instrumentedSources(tested: Bool) throws(MutantError) -> [(
    path: String, text: String
  )] {
    let numbered = mutants.enumerated().map { (number: $0 + 1, mutant: $1) }
      .filter { ($0.mutant.test != nil) == tested }
    var instrumented: [(path: String, text: String)] = []
    for path in Set(numbered.flatMap { $0.mutant.hunks.map(\.source) }).sorted() {
      let text = try Self.text(of: "\(root)/\(path)")
      instrumented.append((path, try MutantInstrumenter.instrument(path, text, numbered)))
    }
    return instrumented
  }

  static func text(of path: String) throws(MutantError) -> String {
    guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
      throw .unreadable(path: path)
    }
    return text
  }
}
