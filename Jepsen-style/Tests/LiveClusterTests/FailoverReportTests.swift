import Testing

@testable import LiveCluster

@Suite("The failover report")
struct FailoverReportTests {
  private func round(
    _ kind: FailoverFaultKind, gap milliseconds: UInt64, evidence: String? = "seen"
  ) -> FailoverMeasurement {
    FailoverMeasurement(
      kind: kind, number: 1, from: 1, to: 2, begin: 100, end: 200,
      downtime: milliseconds * 1_000_000,
      evidence: evidence)
  }

  @Test("a run without rounds does not pass")
  func noRounds() { #expect(!FailoverReport().isSafe) }

  @Test("rounds without a fault do not pass, and do not count")
  func roundWithoutFault() {
    var report = FailoverReport()
    report.rounds = [round(.kill, gap: 10), round(.kill, gap: 900, evidence: nil)]
    #expect(!report.isSafe)
    let row = report.table("lan")[1].split(separator: " ")
    #expect(row == ["kill", "1", "1", "10.0", "10.0", "10.0", "100/400", "0"])
  }

  @Test("a failed transfer is reported with its error, and only one in twenty rounds may have one")
  func failedTransfers() {
    var repeated = round(.transfer, gap: 200)
    repeated.transferErrors = ["transfer_failed: node 2 has not responded"]
    #expect(repeated.line.hasSuffix("; transfer_failed: node 2 has not responded"))
    var report = FailoverReport()
    report.rounds = [repeated]
    #expect(report.isSafe)
    report.rounds += [repeated] + Array(repeating: round(.transfer, gap: 10), count: 18)
    report.rounds.append(round(.kill, gap: 10))
    #expect(!report.isSafe)
    #expect(
      report.table("lan").contains("exemption repeated-transfer: 2 in 20 transfers, ceiling 1"))
    report.rounds.append(round(.transfer, gap: 10))
    #expect(report.isSafe)
  }

  @Test("one overlap of two holders fails the run and is shown in its fault's row")
  func overlap() {
    var report = FailoverReport()
    report.rounds = [round(.freeze, gap: 10)]
    #expect(report.isSafe)
    report.overlaps = [150]
    #expect(!report.isSafe)
    #expect(report.table("lan")[1].hasSuffix(" 1"))
  }

  @Test("median and p99 of each fault kind are checked against the profile's targets")
  func downtimeTargets() {
    var report = FailoverReport()
    report.rounds = [round(.freeze, gap: 200), round(.transfer, gap: 15)]
    #expect(report.slowKinds("lan").isEmpty)
    #expect(report.slowKinds("lan-fast") == [.freeze])
    report.rounds.append(round(.transfer, gap: 101))
    #expect(report.slowKinds("lan") == [.transfer])
  }

  @Test("observer events are parsed, and other lines are ignored")
  func observerEvents() throws {
    let line = #"{"finding":"two_holders","one":"a","other":"b","begin":5,"at":9}"#
    let event = try #require(VIPObserverProcess.parseEvent(Array(line.utf8)))
    #expect(event.name == "two_holders" && event.begin == 5 && event.at == 9)
    #expect(VIPObserverProcess.parseEvent(Array("kvctl: no such interface".utf8)) == nil)
  }
}
