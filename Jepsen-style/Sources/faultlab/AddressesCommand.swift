internal import ArgumentParser
import Glibc
internal import LiveCluster

/// `faultlab addresses`: trials of service addresses, on a lab's segment.
struct AddressesCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "addresses",
    abstract: "Tests service addresses on five hosts, under an independent observer.",
    discussion: """
      Each trial replaces the lab with a new one, and removes it if it passes. Needs root.
      Exit status: 0 passed; 1 two holders, or another broken promise; 2 the harness failed.
      """,
    subcommands: [Kinds.self, Faults.self, Many.self, Conflict.self, Service.self])

  struct Setup: ParsableArguments {
    @OptionGroup var place: LabCommand.Place
    @Option(help: "lan or lan-fast.") var profile = "lan-fast"

    func run(watching count: Int, _ trial: (AddressLab) async throws -> Void) async throws {
      guard let plan = LabPlan(hosts: 5, profile: profile) else {
        throw ValidationError("--profile takes \(LabPlan.profiles.joined(separator: " or "))")
      }
      do {
        let folder = try place.folder()
        let lab = Lab(plan, in: folder, try Programs.find())
        try await lab.enterNew()
        let addresses = try await AddressLab(lab, watched: count, tell: tell)
        try await trial(addresses)
        try await addresses.end()
        try Lab.down(in: folder)
      } catch let broken as BrokenPromise {
        tell("FAILED: \(broken)\nThe logs are in \(place.data); scripts/lab down removes the lab.")
        throw ExitCode(1)
      } catch {
        tell("harness failure: \(error)")
        throw ExitCode(2)
      }
    }
  }

  struct Kinds: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Sets up each kind of cluster step by step, and makes it fail.")

    @Option(help: "May be repeated.") var kind = ClusterKind.allCases
    @OptionGroup var setup: Setup

    func run() async throws {
      try await setup.run(watching: ClusterKindTrial.watched) { lab in
        for kind in kind { try await ClusterKindTrial(lab).run(kind) }
      }
    }
  }

  struct Faults: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Measures for how long each fault takes one of six addresses away.")

    @Option(help: "May be repeated.") var kind = AddressFaultKind.allCases
    @Option(help: "Of each kind.", transform: positive) var rounds = 10
    @Option(help: "For victims and moments.") var seed = UInt64.random(in: 1...999_999)
    @Flag(help: "Fail, too, when gaps are longer than promised.") var strict = false
    @OptionGroup var setup: Setup

    func run() async throws {
      var missed: [String] = []
      try await setup.run(watching: AddressFaultTrial.watched) { lab in
        var trial = try await AddressFaultTrial(lab, seed: seed)
        tell("Seed \(seed).\n" + AddressFaultTrial.heading)
        for kind in kind { missed += try await trial.run(kind, rounds: rounds) }
      }
      for line in missed { tell("worse than promised: \(line)") }
      if strict, !missed.isEmpty { throw ExitCode(1) }
    }
  }

  struct Many: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Kills a node that holds a fifth of 100 addresses.")

    @Option(help: "How often.", transform: positive) var rounds = 5
    @OptionGroup var setup: Setup

    func run() async throws {
      try await setup.run(watching: ManyAddressesTrial.watched) {
        try await ManyAddressesTrial($0).run(rounds: rounds)
      }
    }
  }

  struct Conflict: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Adds the address of a live host, with all processors busy.")

    @Option(help: "For how long.", transform: positive) var seconds = 600
    @OptionGroup var setup: Setup

    func run() async throws {
      try await setup.run(watching: AddressConflictTrial.watched) {
        try await AddressConflictTrial($0).run(for: .seconds(seconds))
      }
    }
  }

  /// What the trials start on each host.
  struct Service: AsyncParsableCommand {
    static let configuration = CommandConfiguration(shouldDisplay: false)

    @Argument var host: Int
    @Argument var folder: String

    func run() async throws { try await LabService(host: host, folder: folder).run() }
  }

  private static func positive(_ text: String) throws -> Int {
    guard let number = Int(text), number > 0 else { throw ValidationError("takes 1 or more") }
    return number
  }
}

extension ClusterKind: ExpressibleByArgument {}
extension AddressFaultKind: ExpressibleByArgument {}
