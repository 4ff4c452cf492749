import Foundation
import Testing

@testable import Mutants

@Suite("The shelf of mutants")
struct ShelfTests {
  private static let root: String = {
    let path = #filePath
    return String(path[..<(path.firstRange(of: "/Jepsen-style/")?.lowerBound ?? path.endIndex)])
  }()

  @Test("every mutant's lines still stand in the product, each once and inside one function")
  func lines() throws {
    let shelf = try MutantShelf(root: Self.root)
    let woven = try shelf.wovenSources(tested: false) + shelf.wovenSources(tested: true)
    for (number, mutant) in shelf.mutants.enumerated() {
      let isWoven = woven.contains { $0.text.contains("case \(number + 1):\n") }
      #expect(isWoven, "\(mutant.name)")
    }
  }

  @Test("the simulator's mutants change only deterministic modules")
  func simulatorMutants() throws {
    let mutants = try MutantShelf(root: Self.root).mutants
    let deterministic = try MutantShelf.text(of: "\(Self.root)/Package.swift")
      .split(separator: "\n").drop { !$0.hasPrefix("let deterministicTargets:") }
      .prefix { $0 != "]" }.joined()
    for hunk in mutants.filter({ $0.test == nil }).flatMap(\.hunks) {
      let module = hunk.source.split(separator: "/").prefix(3).joined(separator: "/")
      #expect(deterministic.contains("\"\(module)\""), "\(hunk.source)")
    }
  }

  @Test("every test that a mutant names exists")
  func tests() throws {
    for test in try MutantShelf(root: Self.root).mutants.compactMap(\.test) {
      let parts = test.split { $0 == "." || $0 == "/" }
      try #require(parts.count == 3, "\(test)")
      let targets = ["Tests", "Jepsen-style/Tests"].map { "\(Self.root)/\($0)/\(parts[0])" }
      let target = try #require(targets.first(where: FileManager.default.fileExists), "\(test)")
      let file = FileManager.default.subpaths(atPath: target)?.first {
        "/\($0)".hasSuffix("/\(parts[1]).swift")
      }
      let source = try MutantShelf.text(of: "\(target)/\(try #require(file, "\(test)"))")
      #expect(source.contains("func \(parts[2])("), "\(test)")
    }
  }

  @Test("a sentence says one thing about each, in words of its own")
  func sentences() throws {
    let mutants = try MutantShelf(root: Self.root).mutants
    for mutant in mutants { #expect(mutant.sentence.hasSuffix("."), "\(mutant.name)") }
    #expect(Set(mutants.map(\.sentence)).count == mutants.count)
  }
}
