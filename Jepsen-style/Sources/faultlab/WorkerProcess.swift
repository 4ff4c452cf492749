import Foundation
import SimulatedWorld
import SimulationJobs

/// A `SimulationWorker` process. A job that traps or hangs ends only that process, and the next job
/// starts another.
final class WorkerProcess {
  /// The worker failed for a reason other than its job.
  struct LaunchError: Error, CustomStringConvertible {
    let description: String
  }

  private let program: String
  private let environment: [String: String]
  private let showsErrors: Bool
  private var running: (process: Process, input: FileHandle, output: FileHandle)?

  /// The worker that was built with this program.
  static var installed: String {
    URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
      .appending(path: "SimulationWorker").path
  }

  /// - Parameter showsErrors: Whether to pass on the message and backtrace of a trap.
  init(_ program: String = installed, environment: [String: String] = [:], showsErrors: Bool) {
    self.program = program
    self.environment = environment
    self.showsErrors = showsErrors
    // A write to a worker that has died must fail rather than end this process.
    signal(SIGPIPE, SIG_IGN)
  }

  deinit { _ = stop() }

  func run(_ job: SimulationJob) throws -> SimulationJob.Result {
    let (_, input, output) = try running ?? start()
    // If the write fails, the worker's exit status says why.
    try? input.write(contentsOf: JSONEncoder().encode(job) + [Self.newline])
    var line = Data()
    while line.last != Self.newline {
      let chunk = output.availableData
      guard !chunk.isEmpty else { return try resultOfDeath() }
      line += chunk
    }
    return try JSONDecoder().decode(SimulationJob.Result.self, from: line)
  }

  private static let newline = UInt8(ascii: "\n")

  private func start() throws -> (Process, FileHandle, FileHandle) {
    let (process, input, output) = (Process(), Pipe(), Pipe())
    process.executableURL = URL(fileURLWithPath: program)
    process.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
    if !showsErrors {
      process.standardError = FileHandle.nullDevice
      process.environment?["SWIFT_BACKTRACE"] = "enable=no"
    }
    (process.standardInput, process.standardOutput) = (input, output)
    do { try process.run() } catch {
      throw LaunchError(description: "cannot run \(program): build it with scripts/faultlab")
    }
    try? input.fileHandleForReading.close()
    try? output.fileHandleForWriting.close()
    let started = (process, input.fileHandleForWriting, output.fileHandleForReading)
    running = started
    return started
  }

  /// Ends the worker's input, and waits for it to exit.
  private func stop() -> Process? {
    guard let (process, input, output) = running else { return nil }
    running = nil
    try? input.close()
    process.waitUntilExit()
    try? output.close()
    return process
  }

  // Only the job's own signals are findings. Another one, as from the OOM killer, must not pass for
  // the death of a mutant.
  private func resultOfDeath() throws -> SimulationJob.Result {
    let process = stop()
    let status = process?.terminationStatus ?? 0
    guard process?.terminationReason == .uncaughtSignal else {
      throw LaunchError(description: "\(program) exited with status \(status)")
    }
    return switch status {
    case SIGPROF: .init(violation: SimulationViolation("a run does not end"))
    case SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGBUS:
      .init(violation: SimulationViolation("the product's own check: signal \(status)"))
    default: throw LaunchError(description: "\(program) was killed by signal \(status)")
    }
  }
}
