import Foundation
import Testing

@testable import Mutants

@Suite("The mutant catalog")
struct MutantCatalogTests {
  private static let root: String = {
    let path = #filePath
    return String(path[..<(path.firstRange(of: "/Jepsen-style/")?.lowerBound ?? path.endIndex)])
  }()

  @Test("every mutant's lines occur exactly once in the source, inside one function")
  func lines() throws {
    let catalog = try MutantCatalog(root: Self.root)
    let instrumented =
      try catalog.instrumentedSources(tested: false) + catalog.instrumentedSources(tested: true)
    for (number, mutant) in catalog.mutants.enumerated() {
      let isInstrumented = instrumented.contains { $0.text.contains("case \(number + 1):\n") }
      #expect(isInstrumented, "\(mutant.name)")
    }
  }

  @Test("the simulator's mutants change only deterministic modules")
  func simulatorMutants() throws {
    let mutants = try MutantCatalog(root: Self.root).mutants
    let deterministic = try MutantCatalog.text(of: "\(Self.root)/Package.swift")
      .split(separator: "\n").drop { !$0.hasPrefix("let deterministicTargets:") }
      .prefix { $0 != "]" }.joined()
    for hunk in mutants.filter({ $0.test == nil }).flatMap(\.hunks) {
      let module = hunk.source.split(separator: "/").prefix(3).joined(separator: "/")
      #expect(deterministic.contains("\"\(module)\""), "\(hunk.source)")
    }
  }

  @Test("every test that a mutant names exists")
  func tests() throws {
    for test in try MutantCatalog(root: Self.root).mutants.compactMap(\.test) {
      let parts = test.split { $0 == "." || $0 == "/" }
      try #require(parts.count >= 3, "\(test)")
      let targets = ["Tests", "Jepsen-style/Tests"].map { "\(Self.root)/\($0)/\(parts[0])" }
      let target = try #require(targets.first(where: FileManager.default.fileExists), "\(test)")
      let file = FileManager.default.subpaths(atPath: target)?.first {
        "/\($0)".hasSuffix("/\(parts[parts.count - 2]).swift")
      }
      let source = try MutantCatalog.text(of: "\(target)/\(try #require(file, "\(test)"))")
      #expect(source.contains("func \(parts[parts.count - 1])("), "\(test)")
    }
  }

  @Test("every mutant has a unique description that ends with a period")
  func descriptions() throws {
    let mutants = try MutantCatalog(root: Self.root).mutants
    for mutant in mutants { #expect(mutant.summary.hasSuffix("."), "\(mutant.name)") }
    #expect(Set(mutants.map(\.summary)).count == mutants.count)
  }
}
