internal import ArgumentParser
internal import LiveCluster

/// `faultlab addresses hosts`: does to three hosts what firewalls, network managers and systemd do.
struct HostFaultsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "hosts",
    abstract: "Interferes with the rules, interfaces and units of holders and standbys.",
    discussion: """
      An observer checks that an address is active on one host at most, that status is true, that \
      service returns after each fault, and that other traffic is unaffected. Each run has its own \
      namespaces and subdirectory. For systemd, use scripts/trials/runbook --only interference.
      """)

  @Option(help: "How many.", transform: AddressesCommand.positive) var faults = 100
  @Option(help: "For faults and victims.") var seed = UInt64.random(in: 1...999_999)
  @Option(help: ArgumentHelp("May be repeated.", valueName: "kind")) var only: [InterferenceKind] =
    []
  @Option(
    help: ArgumentHelp(
      "Three times: the init of a disposable systemd-nspawn machine with the package and no eth0.",
      valueName: "pid"))
  var machine: [Int32] = []
  @Flag(help: "With guards that do not fence: hang-guard must find two holders.")
  var negativeControl = false
  @Option(help: "The feature level of a new lab: 6 for the binaries of 0.4.0 in QUOIN_BIN.")
  var level: UInt8?
  @OptionGroup var location: LabCommand.ClusterDirectoryOptions

  func validate() throws {
    guard machine.isEmpty || (machine.count == 3 && !negativeControl && level == nil) else {
      throw ValidationError("give --machine three times, and without --negative-control or --level")
    }
    if negativeControl, only != [.hangGuard] {
      throw ValidationError("--negative-control needs --only hang-guard")
    }
    if machine.isEmpty, let kind = only.first(where: \.needsSystemd) {
      throw ValidationError("\(kind.rawValue) needs systemd: give --machine")
    }
  }

  func run() async throws {
    let kinds = InterferenceKind.allCases.filter {
      only.isEmpty ? !$0.needsSystemd || !machine.isEmpty : only.contains($0)
    }
    do {
      var run = try await HostFaultRun(
        in: try location.directory(), machines: machine, level: level,
        isNegativeControl: negativeControl, emit: printLine)
      printLine("Seed \(seed).")
      if try await run.run(faults: faults, of: kinds, seed: seed) { return }
    } catch {
      printLine("harness failure: \(error)")
      throw ExitCode(2)
    }
    throw ExitCode(1)
  }
}

extension InterferenceKind: ExpressibleByArgument {}
