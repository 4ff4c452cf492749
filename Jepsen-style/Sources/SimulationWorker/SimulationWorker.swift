import Faults
import FoundationEssentials
import Glibc
import SimulatedWorld
import SimulationJobs

/// Runs simulations for `faultlab`: reads one `SimulationJob` per line, as JSON, and writes its
/// result. It must start no threads, because it is linked with reference counts that are not
/// atomic, and must use no package, because `faultlab mutants` builds it without any.
///
/// With the arguments `SEED PROFILE NODES` it prints the trace of that run instead.
@main
enum SimulationWorker {
  /// SIGPROF ends a job that uses more processor time. A hang kills a mutant, so a limit on elapsed
  /// time would let a busy machine hide survivors.
  #if DEBUG
    private static let processorSecondsLimit = 1800
  #else
    private static let processorSecondsLimit = 60
  #endif

  static func main() throws {
    // A runaway job must exhaust only its own process.
    var limit = rlimit(rlim_cur: 4 << 30, rlim_max: 4 << 30)
    setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
    // The thread that starts a worker blocks SIGTERM and SIGINT, and the mask is inherited.
    var none = sigset_t()
    sigprocmask(SIG_SETMASK, &none, nil)
    if CommandLine.arguments.count > 1 { trace(Array(CommandLine.arguments.dropFirst())) }
    while let line = readLine() {
      let job = try JSONDecoder().decode(SimulationJob.self, from: Data(line.utf8))
      var timer = itimerval()
      timer.it_value.tv_sec = processorSecondsLimit
      setitimer(__itimer_which_t(ITIMER_PROF.rawValue), &timer, nil)
      let start = clock()
      var result = job.run()
      result.processorSeconds = Double(clock() - start) / 1e6
      writeLine(String(decoding: try JSONEncoder().encode(result), as: UTF8.self))
    }
  }

  private static func trace(_ arguments: [String]) -> Never {
    guard arguments.count == 3, let seed = UInt64(arguments[0]),
      let profile = FaultProfile(rawValue: arguments[1]), let nodes = Int(arguments[2]),
      (1...7).contains(nodes)
    else {
      writeLine("usage: SimulationWorker [SEED PROFILE NODES]")
      exit(2)
    }
    let report = Simulation(seed: seed, nodes: nodes, profile: profile).run { writeLine($0) }
    exit(report.violation == nil ? 0 : 1)
  }

  // Flushes, so that the line is not lost if the run traps.
  private static func writeLine(_ line: String) {
    print(line)
    fflush(nil)
  }
}
