import Foundation
import Testing

@testable import Mutants

@Suite("Simulating mutants")
struct MutantSimulationRunnerTests {
  /// Runs a shell script in place of the simulator.
  private func outcome(of script: String) async throws -> MutationTestResult.Outcome? {
    let program = FileManager.default.temporaryDirectory.appending(path: "mutant-\(UUID())")
    let log = program.path + ".log"
    defer { for path in [program.path, log] { unlink(path) } }
    // Another test's fork could inherit a descriptor opened here, and exec would fail with ETXTBSY.
    let write = "printf '#!/bin/sh\\necho tries 1\\n%s\\n' \"$1\" >\"$0\" && chmod +x \"$0\""
    try #require(try MutatedPackage.run(["sh", "-c", write, program.path, script], log: log) == 0)
    // The runner blocks, which would stall the other tests on the cooperative pool.
    return try await withCheckedThrowingContinuation { continuation in
      Thread.detachNewThread {
        var runner = MutantSimulationRunner(program: program.path, [(0, nil)], seeds: 1)
        runner.processorTimeLimit = .milliseconds(300)
        continuation.resume(with: Result { try runner.next()?.outcome })
      }
    }
  }

  @Test("a mutant that gets no processor time is not reported as killed")
  func starved() async throws {
    #expect(try await outcome(of: "sleep 2.5; echo clean") == .survived)
  }

  @Test("a mutant that loops is reported as hung")
  func looping() async throws {
    #expect(try await outcome(of: "while :; do :; done") == .hung)
  }
}
