import Faults
import Foundation
import SimulatedWorld
import SimulationJobs
import TestTraits
import Testing

@testable import faultlab

@Suite("Worker processes of the simulator", .serialized, .realTime)
struct WorkerProcessTests {
  private let job = SimulationJob.seed(Simulation(seed: 7, nodes: 3))

  /// Runs `job` with a shell script in place of the worker.
  private func result(of script: String) throws -> SimulationJob.Result {
    let program = FileManager.default.temporaryDirectory.appending(path: "worker-\(UUID())")
    defer { try? FileManager.default.removeItem(at: program) }
    try Data("#!/bin/sh\nread -r job\n\(script)\n".utf8).write(to: program)
    try #require(chmod(program.path, 0o700) == 0)
    return try WorkerProcess(program.path, showsErrors: false).run(job)
  }

  @Test("a worker's results equal those of this process", .realClusters)
  func sameResult() throws {
    let directory = try #require(ProcessInfo.processInfo.environment["QUOIN_BIN"])
    let worker = WorkerProcess(directory + "/SimulationWorker", showsErrors: true)
    var reduced = Simulation(seed: 8, nodes: 3, profile: .disks)
    reduced.reduction.omit([1, 2, 5])
    for job in [job, .seed(reduced)] {
      let (remote, local) = (try worker.run(job), job.run())
      #expect(remote.hash == local.hash && remote.statistics == local.statistics)
      #expect(remote.statistics.events > 0 && remote.violation == nil)
    }
  }

  @Test(
    "a trap or a hang fails the job",
    arguments: [("ILL", "the product's own check"), ("PROF", "a run does not end")])
  func death(signal: String, promise: String) throws {
    #expect(try result(of: "ulimit -c 0; kill -\(signal) $$").violation?.promise == promise)
  }

  @Test(
    "a worker that fails by itself is an error, and kills no mutant",
    arguments: ["exit 0", "exit 127", "kill -KILL $$", "echo garbage"])
  func failure(script: String) {
    #expect(throws: (any Error).self) { try result(of: script) }
  }

  @Test("a missing worker is an error")
  func missing() {
    #expect(throws: WorkerProcess.LaunchError.self) {
      try WorkerProcess("/nonexistent", showsErrors: false).run(job)
    }
  }
}
