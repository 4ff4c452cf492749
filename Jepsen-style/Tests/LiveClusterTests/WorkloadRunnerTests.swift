import Determinism
import Properties
import Synchronization
import Testing

@testable import KeyValueClient
@testable import LiveCluster

@Suite("The timeouts of workload clients")
struct WorkloadRunnerTests {
  @Test("after the faults, no request is abandoned before the 2 s that it may take")
  func duringRecovery() async throws {
    #expect(try #require(await serverTimeouts(isRecovering: true).min()) >= 2000)
  }

  @Test("during the faults, most requests time out early and some wait as in recovery")
  func duringFaults() async {
    let timeouts = await serverTimeouts(isRecovering: false)
    #expect(timeouts.count { $0 < 1000 } > timeouts.count / 2)
    #expect(timeouts.contains { $0 >= 2000 })
  }

  private func serverTimeouts(isRecovering: Bool) async -> [Int] {
    let workload = TimeoutRecordingWorkload()
    let pair = WorkloadRunner.ClientPair {
      KeyValueClient(ClientConfiguration(deadline: $0, replyTimeout: $1))
    }
    let runner = WorkloadRunner(workload, [pair], SharedHistoryRecorder(Stopwatch()))
    if isRecovering { runner.beginRecovery() }
    await runner.run(SeededRandom(seed: 1))
    return workload.milliseconds.withLock { $0 }
  }
}

/// Records the `timeout_ms` that each operation's first request would carry, and sends nothing.
private final class TimeoutRecordingWorkload: Workload {
  let property = ConsistencyProperty.register
  let milliseconds = Mutex<[Int]>([])

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let configuration = client.store.configuration
    let request = HTTPRequest(.post, "/v1/txn")
      .withServerTimeout(by: min(configuration.deadline, configuration.replyTimeout))
    let timeout = request.target.split(separator: "=").last.flatMap { Int($0) } ?? 0
    milliseconds.withLock {
      $0.append(timeout)
      if $0.count == 50 { client.recording.end() }
    }
    return true
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] { [] }
}
