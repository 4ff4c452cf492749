import ArgumentParser

/// Compares callgrind's output with the baseline.
struct CompareBaselineCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "judge", abstract: "Compares callgrind's accounts of a run with the baseline.",
    discussion: "Exit status: 0 held or renewed, 1 not held, 3 not judged.")

  @Option(help: "What valgrind was given as --callgrind-out-file.")
  var profile: String
  @Option(help: "The file with the baseline.")
  var baseline: String
  @Option(help: "Compiler and target.")
  var compiler: String
  @Flag(help: "Write the baseline instead.")
  var renew = false
  @Option(help: "Show so many of the costliest functions of every load.")
  var top = 0

  func run() throws {
    let profiles = try WorkloadProfiles(at: profile)
    let costs = profiles.loads.map(\.cost)
    let measured = CostBaseline(compiler: compiler, costs: costs)
    if renew {
      try TextFile.write(measured.text, to: baseline)
      print(measured.text, terminator: "")
      return show(profiles, top)
    }
    guard let known = CostBaseline(try TextFile.read(baseline)) else {
      throw ValidationError("\(baseline) is no baseline: renew it")
    }
    guard known.compiler == compiler else {
      print(measured.text, terminator: "")
      print(
        """
        NOT JUDGED: the baseline is of \(known.compiler),
        and other compilers make other instructions. Renew it with the change of the compiler:
        scripts/instructions --renew
        """)
      throw ExitCode(3)
    }
    var failed: [String] = []
    for cost in costs {
      guard let base = known.costs.first(where: { $0.load == cost.load }) else {
        print("\(cost.load): not in the baseline; renew it")
        failed.append(cost.load)
        continue
      }
      let comparison = BaselineComparison(cost: cost, baseline: base)
      print(comparison.summary)
      if !comparison.isWithinTolerance { failed.append(cost.load) }
    }
    show(profiles, top, of: failed.isEmpty ? nil : failed)
    if !failed.isEmpty {
      print("If the change is meant: scripts/instructions --renew, and say why in the commit.")
      throw ExitCode(1)
    }
  }

  private func show(_ profiles: WorkloadProfiles, _ count: Int, of failed: [String]? = nil) {
    let count = count == 0 && failed != nil ? 25 : count
    guard count > 0 else { return }
    for load in profiles.loads where failed?.contains(load.cost.load) ?? true {
      print("\n\(load.cost.load): instructions and calls a request, by function")
      let functions = load.profile.functions.sorted {
        ($1.value.selfCost, $0.key) < ($0.value.selfCost, $1.key)
      }
      for (name, function) in functions.prefix(count) {
        let (selfCost, calls) = (
          function.selfCost / load.requests, function.calls * 10 / load.requests
        )
        print(
          "\("\(selfCost)".padded(to: 8))\("\(calls / 10).\(calls % 10)".padded(to: 8))  \(name)")
      }
    }
  }
}
