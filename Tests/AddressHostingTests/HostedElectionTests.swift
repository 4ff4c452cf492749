import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressHosting

@Suite("An address that needs no quorum in kvnode")
struct HostedElectionTests {
  private let host: ScriptedHost

  private var candidacy: Candidacy? {
    host.requests.compactMap { if case .stand(let sent) = $0 { sent } else { nil } }.last
  }

  /// The node holds the address under assignment 7, and then enters the mode.
  init() throws {
    host = try ScriptedHost { ($0.hook, $0.options.isQuorumOptional) = ("route", true) }
    host.entry.hold = AddressAssignment(
      number: 7, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
    host.update()
    host.hold()
    host.finishHook()
    #expect(candidacy == nil)
    var roster = SegmentRoster()
    roster.hosts = [NodeID(1)]
    host.entry.roster = roster
    host.update()
    try elect(1, token: 7)
  }

  private func elect(_ node: UInt64?, token: UInt64, isHealthy: Bool = true) throws {
    var view = SegmentView()
    (view.holder, view.token, view.isHealthy) = (node.map { NodeID($0) }, token, isHealthy)
    host.reply(.election(view, try #require(host.hellos[.vipguard])))
  }

  @Test("the hold goes on, also after its sublease, and a new token reruns the hook")
  func hooks() throws {
    host.perform(.release(7))
    host.wait(.seconds(1))
    #expect(host.hooks.map(\.action) == [.claim] && !host.requests.contains(.release(Term(7))))
    try elect(1, token: 900)
    host.finishHook()
    #expect(
      host.hooks.map(\.action) == [.claim, .release, .claim] && host.hooks.last?.token == 900)
  }

  @Test("the host confirms only once vipguard has left the election and the record is gone")
  func confirmation() throws {
    #expect(host.marker?.isCandidacy == true && host.pin == .unknown)
    host.entry.service.options.isQuorumOptional = false
    host.update()
    host.wait(.seconds(1))
    #expect(host.requests.contains { if case .withdraw(Term(7), _) = $0 { true } else { false } })
    #expect(host.marker == nil && host.pin == .unknown)
    host.reply(.election(nil, try #require(host.hellos[.vipguard])))
    #expect(host.pin == .absent && host.hooks.count == 1)
    host.release()
    #expect(host.events.last == .released(7))
  }

  @Test("the sublease of an earlier assignment does not keep the address")
  func replacedAssignment() throws {
    host.entry.service.options.isQuorumOptional = false
    host.entry.hold?.number = 8
    host.update()
    #expect(candidacy?.fitness == .unable)
  }

  @Test("the next process offers its record, and repeats no hook for a hold that went on")
  func restart() throws {
    let claim = AssignmentHook(
      hook: "route", address: "10.0.0.80", service: "db", fencingToken: 7,
      timeoutMilliseconds: 10_000, hasSucceeded: true)
    host.restart(unreleased: [claim])
    guard case .recorded(let entry) = host.events.first else {
      Issue.record("the record is not reported")
      return
    }
    #expect(entry.isOnSegment && entry.hold?.token == 7)
    try elect(1, token: 7)
    host.update()
    host.wait(.seconds(1))
    #expect(host.hooks.isEmpty && candidacy?.fitness == .healthy)
  }

  @Test("a silent vipguard is not believed to hold the address")
  func silence() {
    host.conditions = [:]
    host.wait(.seconds(4))
    #expect(host.events.contains(.election(nil)) && host.hooks.last?.action == .release)
  }

  @Test("an operator's release lasts until a healthy host holds the address")
  func release() throws {
    host.perform(.election(.take(false)))
    try elect(nil, token: 7)
    try elect(2, token: 8, isHealthy: false)
    #expect(candidacy?.fitness == .unable)
    try elect(2, token: 8)
    #expect(candidacy?.fitness == .healthy)
    host.perform(.election(.take(true)))
    #expect(candidacy?.orderedHolder == NodeID(1) && candidacy?.token == 9)
  }

  @Test("a host that has heard none of the others keeps no record for its next boot")
  func unheard() {
    host.entry.roster?.hosts = [NodeID(1), NodeID(2)]
    host.update()
    host.wait(.seconds(1))
    #expect(host.marker == nil && candidacy?.trustsSilence == false)
  }

  @Test("a stopping node leaves the address to vipguard if no standby takes it")
  func stop() {
    host.stop()
    #expect(candidacy?.isLeaving == true && !host.host.hasStopped)
    host.wait(.seconds(1))
    #expect(host.host.hasStopped && host.hooks.count == 1 && host.marker?.isCandidacy == true)
  }
}
