import Testing

@testable import LiveCluster

@Suite("How soon connected clients notice a VIP move")
struct ClientDisconnectDelaysTests {
  @Test("a disconnect record round-trips, and a partial line is rejected")
  func lines() {
    let disconnect = ClientDisconnect(.writing, at: 123, .reset)
    #expect(ClientDisconnect(line: disconnect.line.dropLast()) == disconnect)
    #expect(
      ClientDisconnect(line: "connected") == nil && ClientDisconnect(line: "idle 7 res") == nil)
  }

  @Test("delays are measured from the move, per client behavior; missing clients are counted")
  func delays() {
    var disconnects = ClientDisconnectDelays(
      [
        ClientDisconnect(.idle, at: 130, .reset), ClientDisconnect(.idle, at: 90, .closed),
        ClientDisconnect(.writing, at: 105, .reset),
      ], of: 5, moved: 100)
    #expect(
      disconnects.delays == [.idle: [30, 0], .writing: [5]] && disconnects.stillConnected == 2)
    disconnects += ClientDisconnectDelays(
      [ClientDisconnect(.idle, at: 107, .reset)], of: 1, moved: 100)
    #expect(disconnects.delays[.idle] == [30, 0, 7] && disconnects.stillConnected == 2)
    #expect(disconnects.line.hasSuffix(", 2 did not"))
  }

  @Test("a run fails if a client was left waiting")
  func clientLeftWaiting() {
    var round = FailoverMeasurement(
      kind: .freeze, number: 1, from: 1, to: 2, begin: 0, end: 1, downtime: 1, evidence: "seen")
    var report = FailoverReport()
    round.disconnects = ClientDisconnectDelays(
      [ClientDisconnect(.idle, at: 1, .reset)], of: 1, moved: 0)
    report.rounds = [round]
    #expect(report.isSafe)
    round.disconnects = ClientDisconnectDelays([], of: 1, moved: 0)
    report.rounds = [round]
    #expect(!report.isSafe)
    #expect(report.table("lan").contains { $0 == "freeze: 1 did not (median / p99 / max)" })
  }
}
