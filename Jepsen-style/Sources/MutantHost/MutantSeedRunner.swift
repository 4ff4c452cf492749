import Faults
import Glibc
import SimulatedWorld

/// The executable that `faultlab mutants` builds from the mutated sources. It runs one simulation
/// per seed until an invariant is violated, and prints a line before each seed and one for the
/// result. It must have no external dependencies, and start no threads.
///
/// The arguments are the seed count, the first seed, a preferred fault profile (or "any") and a
/// preferred node count (or 0). If the profile argument names an `ExhaustiveMutantCheck`, that
/// search runs first. If the seed count is 0, the program prints a trace of the first seed, using
/// exactly the given profile and node count.
@main
struct MutantSeedRunner {
  static func main() {
    let arguments = CommandLine.arguments
    guard arguments.count == 5, let count = UInt64(arguments[1]), let first = UInt64(arguments[2]),
      let nodes = Int(arguments[4])
    else {
      writeLine("usage: MutantHost COUNT FIRST PROFILE NODES")
      exit(2)
    }
    // Limit memory, so that a runaway mutant kills only its own process.
    var limit = rlimit(rlim_cur: 2 << 30, rlim_max: 2 << 30)
    setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
    if count == 0 {
      trace(
        Simulation(
          seed: first, nodes: nodes == 0 ? nil : nodes,
          profile: FaultProfile(rawValue: arguments[3]) ?? .swarm))
    }
    if let search = ExhaustiveMutantCheck(rawValue: arguments[3]) {
      writeLine("tries \(search.replay)")
      if let failure = search.run() {
        writeLine("broken \(failure)")
        exit(1)
      }
    }
    let plan = SimulationPlan(
      profile: FaultProfile(rawValue: arguments[3]), nodes: nodes == 0 ? nil : nodes)
    for seed in first..<first + count {
      let simulation = plan.simulation(seed)
      writeLine("tries \(simulation.replay)")
      if let violation = simulation.run().violation {
        writeLine("broken \(violation.promise)")
        exit(1)
      }
    }
    writeLine("clean")
  }

  private static func trace(_ simulation: Simulation) -> Never {
    let report = simulation.run { writeLine($0) }
    exit(report.violation == nil ? 0 : 1)
  }

  // Unbuffered, unlike `print`, so that the line is not lost if the run traps.
  private static func writeLine(_ line: String) {
    var line = line + "\n"
    line.withUTF8 { _ = write(STDOUT_FILENO, $0.baseAddress, $0.count) }
  }
}
