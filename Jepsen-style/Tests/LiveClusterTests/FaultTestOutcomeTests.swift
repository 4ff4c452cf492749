import ClientProtocol
import Exemptions
import Histories
import Properties
import Testing

@testable import LiveCluster

@Suite("Outcomes.md")
struct FaultTestOutcomeTests {
  @Test(
    "the outcome in a client error determines the outcome in the history",
    arguments: [
      (ClientError.Outcome.notApplied, HistoryOperation.Outcome.failed),
      (.unknown, .unknown), (.applied, .unknown),
    ])
  func outcome(reported: ClientError.Outcome, expected: HistoryOperation.Outcome) {
    let error = ClientError(.timeout, "too late", outcome: reported, retryable: false)
    #expect(ClientErrorClassifier.classify(error) == expected)
  }

  @Test("a malformed request is a harness error, a lost quorum is not")
  func harnessErrors() {
    let malformed = ClientError(.badRequest, "what?", outcome: .notApplied, retryable: false)
    let noQuorum = ClientError(.noQuorum, "later", outcome: .notApplied, retryable: true)
    #expect(ClientErrorClassifier.isHarnessError(malformed))
    #expect(!ClientErrorClassifier.isHarnessError(noQuorum))
  }

  @Test("a cluster has recovered if it answers 99 of 100 requests within two seconds")
  func recovery() {
    #expect(measure(slow: 0, failed: 0, contended: 0).isRecovered)
    #expect(measure(slow: 1, failed: 0, contended: 0).isRecovered)
    #expect(!measure(slow: 1, failed: 1, contended: 0).isRecovered)
    #expect(measure(slow: 0, failed: 0, contended: 50).isRecovered)
    #expect(!RecoveryStatistics(History(), after: 0).isRecovered)
  }

  @Test("a client that is never served fails the run, however few requests it sent")
  func unservedClient() {
    let result = result { $0.recovery = measure(ok: 1000, timeouts: 2, of: .client(2)) }
    #expect(result.conclusion == .failed)
    #expect(result.description.contains("clients not served after the faults: 2"))
    #expect(measure(ok: 1000, timeouts: 2, of: .client(1)).isRecovered)
  }

  @Test("a run just below the limit reports a percentage below it, and the errors")
  func justBelowTheLimit() {
    let result = result { $0.recovery = measure(ok: 488, timeouts: 5, of: .client(1)) }
    #expect(result.conclusion == .failed)
    #expect(result.description.contains("(98.9 %)"))
    #expect(result.description.contains("not answered in time: 5 timeout"))
  }

  @Test("requests started before the faults ended are not counted")
  func requestsDuringFaults() {
    var recorder = HistoryRecorder()
    recorder.invoke(.client(1), "read", at: 9)
    recorder.complete(.client(1), .failed, at: 11)
    recorder.invoke(.client(1), "read", at: 12)
    recorder.complete(.client(1), .ok, at: 13)
    let measure = RecoveryStatistics(recorder.history, after: 10)
    #expect(measure.requests == 1 && measure.completedInTime == 1)
  }

  @Test("an undecided check or a harness error is never a pass")
  func conclusions() {
    #expect(result().conclusion == .passed)
    let undecided = result { $0.property = .undecided(.register, reason: "") }
    #expect(undecided.conclusion == .harnessFailure)
    #expect(result { $0.harnessErrors = ["malformed"] }.conclusion == .harnessFailure)
    #expect(result { $0.property = .violated(.register, report: "") }.conclusion == .failed)
    #expect(result { $0.violations = ["n1 died by itself"] }.conclusion == .failed)
  }

  @Test("a fault kind that never took effect fails the run")
  func notInjected() {
    let result = result {
      $0.faults = [
        FaultRecord(
          kind: .kill, summary: "kill n1", from: 0, to: 1, injection: .notInjected("it did not run")
        )
      ]
    }
    #expect(result.missing == [.kill])
    #expect(result.conclusion == .failed)
  }

  @Test("an exemption above its ceiling fails the run, and is printed")
  func exemptionAboveCeiling() {
    let result = result { $0.exemptions.record(.ineffectiveFault, 19, in: 19) }
    #expect(result.conclusion == .failed)
    #expect("\(result)".contains("exemption ineffective-fault: 19 in 20 faults"))
  }

  private func measure(slow: Int, failed: Int, contended: Int) -> RecoveryStatistics {
    var recorder = HistoryRecorder()
    for number in 0..<100 {
      recorder.invoke(.client(1), "write", .integer(Int64(number)), at: 0)
      if number < slow {
        recorder.complete(.client(1), .ok, at: 2_000_000_001)
      } else if number < slow + failed {
        recorder.complete(.client(1), .failed, at: 1, error: "no_quorum")
      } else if number < slow + failed + contended {
        recorder.complete(.client(1), .failed, at: 1, error: "contended")
      } else {
        recorder.complete(.client(1), .ok, at: 2_000_000_000)
      }
    }
    return RecoveryStatistics(recorder.history, after: 0)
  }

  /// The successful requests are those of client 1.
  private func measure(ok: Int, timeouts: Int, of client: HistoryProcess) -> RecoveryStatistics {
    var recorder = HistoryRecorder()
    for _ in 0..<ok {
      recorder.invoke(.client(1), "read", at: 0)
      recorder.complete(.client(1), .ok, at: 1)
    }
    for _ in 0..<timeouts {
      recorder.invoke(client, "read", at: 0)
      recorder.complete(client, .failed, at: 1, error: "timeout")
    }
    return RecoveryStatistics(recorder.history, after: 0)
  }

  private func result(_ change: (inout FaultTestResult) -> Void = { _ in }) -> FaultTestResult {
    var recorder = HistoryRecorder()
    recorder.invoke(.client(1), "write", key: .text("x"), .integer(1), at: 0)
    recorder.complete(.client(1), .ok, at: 1)
    let options = FaultTestOptions(
      workload: .register, nemeses: [.kill], seconds: 8, nodes: 3, seed: 1, network: .proxy,
      directory: "")
    let fault = FaultRecord(
      kind: .kill, summary: "kill n1", from: 0, to: 1, injection: .injected("signal 9"))
    var result = FaultTestResult(
      options, recorder.history, recovery: RecoveryStatistics(recorder.history, after: 0),
      faults: [fault], violations: [], harnessErrors: [])
    change(&result)
    return result
  }
}
