import Glibc
import NIOCore

@testable import QuoinServer

/// The generator's counts and the threads' times at one moment.
struct Sample {
  /// From /proc/PID/task/TID/schedstat, in nanoseconds.
  private struct ThreadTimes {
    let running: Double
    let waitingForCPU: Double

    init(of name: String) throws {
      var threads = glob_t()
      defer { globfree(&threads) }
      glob("/proc/self/task/*", 0, nil, &threads)
      let paths = (0..<threads.gl_pathc).compactMap { index in
        threads.gl_pathv[Int(index)].map { String(cString: $0) }
      }
      let thread = paths.first { KernelFile.read($0 + "/comm") == name + "\n" }
      let text = thread.flatMap { KernelFile.read($0 + "/schedstat") }
      let fields = text?.split(separator: " ").compactMap { Double($0) }
      guard let fields, fields.count >= 2 else {
        throw Failure(description: "cannot read the times of the \(name) thread")
      }
      (running, waitingForCPU) = (fields[0], fields[1])
    }
  }

  private let completed: Int
  private let failed: Int
  private let term: UInt64
  private let time: NIODeadline
  private let replica: ThreadTimes
  private let log: ThreadTimes

  init(_ generator: NIOLoopBound<RequestGenerator>) async throws {
    (completed, failed, term) = try await generator.run { ($0.completed, $0.failed, $0.term) }
    (time, replica, log) = try (.now(), ThreadTimes(of: "replica"), ThreadTimes(of: "log"))
  }

  /// One line of JSON.
  func figures(since first: Sample) throws -> String {
    let requests = Double(completed - first.completed)
    guard requests > 0 else { throw Failure(description: "no request succeeded") }
    guard term == first.term else { throw Failure(description: "the leader changed") }
    let elapsed = Double((time - first.time).nanoseconds)
    let running = replica.running - first.replica.running
    let waiting = replica.waitingForCPU - first.replica.waitingForCPU
    let figures = [
      "rate": requests * 1e9 / elapsed, "failed": Double(failed),
      "replica_us": running / requests / 1e3, "ceiling": requests * 1e9 / running,
      "runnable": 100 * (running + waiting) / elapsed,
      "log_us": (log.running - first.log.running) / requests / 1e3,
    ]
    return "{" + figures.map { "\"\($0.key)\": \($0.value)" }.joined(separator: ", ") + "}"
  }
}
