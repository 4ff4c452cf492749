import Determinism
import KeyValueClient
import Properties
import Testing

@testable import LiveCluster

@Suite("A live check that could not finish fails")
struct UnfinishedCheckTests {
  @Test("final reads that no client completes are a violation", arguments: [true, false])
  func finalReads(succeed: Bool) async {
    let pair = WorkloadRunner.ClientPair {
      KeyValueClient(ClientConfiguration(deadline: $0, replyTimeout: $1))
    }
    let runner = WorkloadRunner(
      FinalReadWorkload(succeeds: succeed), [pair], SharedHistoryRecorder(Stopwatch()))
    #expect(await runner.readAll().isEmpty == succeed)
  }

  @Test("a lease workload that saw no expiry reports that")
  func noLeaseExpiry() { #expect(LeaseWorkload().problems == ["no lease was seen to expire"]) }
}

/// Has one final read, and sends nothing.
private struct FinalReadWorkload: Workload {
  let property = ConsistencyProperty.register
  let succeeds: Bool

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    true
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] { [{ _ in succeeds }] }
}
