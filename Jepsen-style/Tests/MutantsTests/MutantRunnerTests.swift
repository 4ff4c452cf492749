import Foundation
import Testing

@testable import Mutants

@Suite("Running mutants")
struct MutantRunnerTests {
  private static func outcome(ofBundle bundle: String) throws -> MutationTestResult.Outcome {
    var runner = MutantTestRunner(bundle: bundle)
    runner.processorSecondsLimit = 1
    let mutant = Mutant(
      name: "m", summary: "", pitfalls: [], profile: nil, nodes: nil, test: "A.B/c", hunks: [])
    return try runner.run(mutant, number: 1).outcome
  }

  /// Runs a shell script in place of the test bundle.
  private func outcome(
    of script: String, mode: String = "700"
  ) async throws -> MutationTestResult.Outcome {
    let program = FileManager.default.temporaryDirectory.appending(path: "mutant-\(UUID())")
    let log = program.path + ".log"
    defer { for path in [program.path, log] { unlink(path) } }
    // Another test's fork could inherit a descriptor opened here, and exec would fail with ETXTBSY.
    let write = "printf '#!/bin/sh\\n%s\\n' \"$1\" >\"$0\" && chmod \(mode) \"$0\""
    try #require(try MutatedPackage.run(["sh", "-c", write, program.path, script], log: log) == 0)
    // The runner blocks, which would stall the other tests on the cooperative pool.
    return try await withCheckedThrowingContinuation { continuation in
      Thread.detachNewThread {
        continuation.resume(with: Result { try Self.outcome(ofBundle: program.path) })
      }
    }
  }

  @Test("a mutant that gets no processor time is not reported as killed")
  func starved() async throws {
    #expect(try await outcome(of: "sleep 2.5") == .survived)
  }

  @Test("a mutant that loops is reported as hung")
  func looping() async throws {
    #expect(try await outcome(of: "while :; do :; done") == .hung)
  }

  @Test("a program that cannot start is an error, not a kill")
  func notExecutable() async {
    await #expect(throws: MutantError.self) {
      try await outcome(of: "true", mode: "600")
    }
  }
}
