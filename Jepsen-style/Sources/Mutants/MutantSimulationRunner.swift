import Foundation

/// Runs the simulator against mutants in child processes, two at a time.
public struct MutantSimulationRunner: ~Copyable {
  private struct RunningMutant {
    let mutant: Mutant?
    let process: Process
    let output: FileHandle
    var buffer: [UInt8] = []
    var seedsRun = 0
    var replay = ""
    var violation: String?
    var isClean = false
    var isHung = false
    var lastOutputTime = ContinuousClock.now
    var processorTimeAtLastOutput = Duration.zero

    /// Zero once the process has exited.
    var processorTime: Duration {
      var (clock, time) = (clockid_t(), timespec())
      guard clock_getcpuclockid(process.processIdentifier, &clock) == 0,
        clock_gettime(clock, &time) == 0
      else { return .zero }
      return Duration(time)
    }
  }

  /// The processor time without output after which a child process counts as hung. A hang kills the
  /// mutant, so a limit on elapsed time would let a busy machine hide survivors.
  var processorTimeLimit = Duration.seconds(60)

  private let program: String
  private let seeds: Int
  private var waiting: [(number: Int, mutant: Mutant?)]
  private var children: [RunningMutant] = []

  private static let concurrency = 2

  /// - Parameters:
  ///   - program: The executable built from the mutated sources.
  ///   - mutants: The mutants and their activation numbers. `(0, nil)` runs the unmodified code.
  ///   - seeds: The number of seeds to run per mutant.
  public init(program: String, _ mutants: [(number: Int, mutant: Mutant?)], seeds: Int) {
    self.program = program
    self.seeds = seeds
    waiting = mutants.reversed()
  }

  /// Waits for the next result. Returns nil when all mutants have finished.
  public mutating func next() throws(MutantError) -> MutationTestResult? {
    while true {
      while children.count < Self.concurrency, let (number, mutant) = waiting.popLast() {
        children.append(try launch(number, mutant))
      }
      guard !children.isEmpty else { return nil }
      if let index = pollOutput() {
        let ended = children.remove(at: index)
        return finish(ended)
      }
    }
  }

  private func launch(_ number: Int, _ mutant: Mutant?) throws(MutantError) -> RunningMutant {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: program)
    process.arguments = [
      String(seeds), "1", mutant?.profile ?? "any", String(mutant?.nodes ?? 0),
    ]
    process.environment = [MutatedPackage.variable: String(number)]
    let pipe = Pipe()
    process.standardOutput = pipe
    process.standardError = FileHandle.nullDevice
    do {
      try process.run()
    } catch {
      throw .unreadable(path: program)
    }
    try? pipe.fileHandleForWriting.close()
    return RunningMutant(mutant: mutant, process: process, output: pipe.fileHandleForReading)
  }

  /// Waits for output, and returns the index of a child process that has exited, if any.
  private mutating func pollOutput() -> Int? {
    var polled = children.map {
      pollfd(fd: $0.output.fileDescriptor, events: Int16(POLLIN), revents: 0)
    }
    poll(&polled, nfds_t(polled.count), 1000)
    for index in children.indices {
      if polled[index].revents != 0, !Self.readOutput(&children[index]) { return index }
      if hasHung(children[index]) {
        children[index].isHung = true
        kill(children[index].process.processIdentifier, SIGKILL)
      }
    }
    return nil
  }

  private func hasHung(_ child: RunningMutant) -> Bool {
    child.processorTime - child.processorTimeAtLastOutput > processorTimeLimit
      || child.lastOutputTime.duration(to: .now) > .seconds(MutatedPackage.deadlockSeconds)
  }

  /// Parses a child's available output. Returns false at end of file.
  private static func readOutput(_ child: inout RunningMutant) -> Bool {
    let data = child.output.availableData
    guard !data.isEmpty else { return false }
    (child.lastOutputTime, child.processorTimeAtLastOutput) = (.now, child.processorTime)
    child.buffer += data
    while let end = child.buffer.firstIndex(of: UInt8(ascii: "\n")) {
      let line = String(decoding: child.buffer[..<end], as: UTF8.self)
      child.buffer.removeFirst(end + 1)
      if line.hasPrefix("tries ") {
        child.seedsRun += 1
        child.replay = String(line.dropFirst(6))
      } else if line.hasPrefix("broken ") {
        child.violation = String(line.dropFirst(7))
      } else if line == "clean" {
        child.isClean = true
      }
    }
    return true
  }

  private func finish(_ child: RunningMutant) -> MutationTestResult {
    child.process.waitUntilExit()
    try? child.output.close()
    let outcome: MutationTestResult.Outcome =
      if let violation = child.violation {
        .detected(violation)
      } else if child.isClean {
        .survived
      } else if child.isHung {
        .hung
      } else {
        .trapped(signal: child.process.terminationStatus)
      }
    return MutationTestResult(
      name: child.mutant?.name ?? "", outcome: outcome, seeds: child.seedsRun,
      replay: child.replay)
  }
}
