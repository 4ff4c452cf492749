import ArgumentParser
import Foundation
import Mutants

/// `faultlab mutants`: bugs put in on purpose, and which checker finds each.
struct MutantsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "mutants",
    abstract:
      "Builds a copy of the product with every mutant in it and runs seeds or a test for each.",
    discussion: """
      The product as it is must come out clean, every mutant must be killed, else the exit status is
      1. Jepsen-style/Mutants/README.md says how one is written.
      """)

  @Option(help: "How many seeds a mutant has to survive.")
  var seeds = 1000

  @Option(name: .customLong("only"), parsing: .upToNextOption, help: "Only these mutants.")
  var names: [String] = []

  @Option(help: "The folder that holds Package.swift.")
  var root = "."

  @Option(name: .customLong("keep"), help: "Where the copy is built, and stays for the next time.")
  var folder = ".build-mutants"

  func run() throws {
    let shelf = try MutantShelf(root: root)
    let known = shelf.mutants.map(\.name)
    for name in names where !known.contains(name) { throw ValidationError("no mutant \(name)") }
    let begun = ContinuousClock.now
    let chosen = zip(1..., shelf.mutants).filter { names.isEmpty || names.contains($1.name) }
    var summary = HuntSummary()
    try simulate(chosen.filter { $1.test == nil }, shelf, &summary)
    try test(chosen.filter { $1.test != nil }, shelf, &summary)
    print("\(summary), in \(begun.duration(to: .now).components.seconds) s")
    if !summary.isComplete { throw ExitCode(1) }
  }

  private func simulate(
    _ mutants: [(Int, Mutant)], _ shelf: MutantShelf, _ summary: inout HuntSummary
  ) throws {
    guard !mutants.isEmpty else { return }
    let program = try MutatedPackage(shelf, in: folder).buildSimulator()
    var control = HuntingParty(program: program, [(0, nil)], seeds: min(seeds, Self.cleanSeeds))
    if let hunt = try control.next(), hunt.ending.isKill {
      print("the product itself fails: \(hunt.replay)    # \(hunt.ending.text)")
      throw ExitCode(1)
    }
    var party = HuntingParty(program: program, mutants.map { ($0, $1) }, seeds: seeds)
    while let hunt = try party.next() { summary.report(hunt, shelf) }
  }

  private func test(
    _ mutants: [(Int, Mutant)], _ shelf: MutantShelf, _ summary: inout HuntSummary
  ) throws {
    guard !mutants.isEmpty else { return }
    let run = TestRun(bundle: try MutatedPackage(shelf, in: folder + "/tested").buildTests())
    for (number, mutant) in mutants { summary.report(try run.hunt(mutant, number: number), shelf) }
  }

  // Enough to tell a harness that is broken itself.
  private static let cleanSeeds = 48
}

/// What all hunts together say.
struct HuntSummary: CustomStringConvertible {
  private var hunts: [Hunt] = []

  var isComplete: Bool { hunts.allSatisfy(\.ending.isKill) }

  /// Prints its line of the table at once, so that it can be read while the next hunt goes on.
  mutating func report(_ hunt: Hunt, _ shelf: MutantShelf) {
    hunts.append(hunt)
    let mutant = shelf.mutants.first { $0.name == hunt.name }
    let pitfalls = mutant?.pitfalls.map(String.init).joined(separator: ",") ?? ""
    let name = hunt.name.padding(toLength: 40, withPad: " ", startingAt: 0)
    let numbers = pitfalls.padding(toLength: 9, withPad: " ", startingAt: 0)
    let seeds = String(repeating: " ", count: max(0, 4 - String(hunt.seeds).count))
    print(
      "\(name) \(numbers)\(seeds)\(hunt.seeds)  \(hunt.ending.text)"
        + (hunt.ending.isKill ? "  (\(hunt.replay))" : ""))
    fflush(nil)
  }

  var description: String {
    let killed = hunts.filter(\.ending.isKill).map(\.seeds).sorted()
    guard !killed.isEmpty else { return "killed 0 of \(hunts.count)" }
    let soon = killed.filter { $0 <= 1000 }.count
    return """
      killed \(killed.count) of \(hunts.count), \(soon) of them within 1,000 seeds; median \
      \(killed[killed.count / 2]), most \(killed.last ?? 0) seeds
      """
  }
}

extension Hunt.Ending {
  fileprivate var text: String {
    switch self {
    case .broken(let what): what
    case .trapped(let signal): "the product's own check (signal \(signal))"
    case .hung: "a run does not end"
    case .survived: "SURVIVED"
    }
  }
}
