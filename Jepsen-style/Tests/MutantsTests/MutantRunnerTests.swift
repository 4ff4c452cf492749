import Foundation
import Testing

@testable import Mutants

@Suite("Running mutants")
struct MutantRunnerTests {
  enum Runner: CaseIterable {
    case simulation, test

    func outcome(of program: String) throws -> MutationTestResult.Outcome? {
      switch self {
      case .simulation:
        var runner = MutantSimulationRunner(program: program, [(0, nil)], seeds: 1)
        runner.processorTimeLimit = .milliseconds(300)
        return try runner.next()?.outcome
      case .test:
        var runner = MutantTestRunner(bundle: program)
        runner.processorSecondsLimit = 1
        let mutant = Mutant(
          name: "m", summary: "", pitfalls: [], profile: nil, nodes: nil, test: "A.B/c", hunks: [])
        return try runner.run(mutant, number: 1).outcome
      }
    }
  }

  /// Runs a shell script in place of the simulator or the test bundle.
  private func outcome(
    of script: String, mode: String = "700", with runner: Runner
  ) async throws -> MutationTestResult.Outcome? {
    let program = FileManager.default.temporaryDirectory.appending(path: "mutant-\(UUID())")
    let log = program.path + ".log"
    defer { for path in [program.path, log] { unlink(path) } }
    // Another test's fork could inherit a descriptor opened here, and exec would fail with ETXTBSY.
    let write = "printf '#!/bin/sh\\necho tries 1\\n%s\\n' \"$1\" >\"$0\" && chmod \(mode) \"$0\""
    try #require(try MutatedPackage.run(["sh", "-c", write, program.path, script], log: log) == 0)
    // The runner blocks, which would stall the other tests on the cooperative pool.
    return try await withCheckedThrowingContinuation { continuation in
      Thread.detachNewThread {
        continuation.resume(with: Result { try runner.outcome(of: program.path) })
      }
    }
  }

  @Test(
    "a mutant that gets no processor time is not reported as killed", arguments: Runner.allCases)
  func starved(runner: Runner) async throws {
    #expect(try await outcome(of: "sleep 2.5; echo clean", with: runner) == .survived)
  }

  @Test("a mutant that loops is reported as hung", arguments: Runner.allCases)
  func looping(runner: Runner) async throws {
    #expect(try await outcome(of: "while :; do :; done", with: runner) == .hung)
  }

  @Test("a program that cannot start is an error, not a kill", arguments: Runner.allCases)
  func notExecutable(runner: Runner) async {
    await #expect(throws: MutantError.self) {
      try await outcome(of: "echo clean", mode: "600", with: runner)
    }
  }
}
