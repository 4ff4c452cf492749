import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("The leader and addresses that need no quorum")
struct SegmentArbiterTests {
  private let now = Instant(nanoseconds: 60_000_000_000)
  private let cluster = AddressClusterView(leader: NodeID(3), members: (1...3).map { NodeID($0) })
  private var entry = SchedulerHarness { $0.options.isQuorumOptional = true }.entries[0]
  private var reports = SortedMap<NodeID, CandidateHealthRecord>()

  private var arbiter: SegmentArbiter {
    SegmentArbiter(reports: reports, times: SchedulerHarness.times, now: now)
  }

  init() {
    var roster = SegmentRoster()
    (roster.hosts, roster.index) = ([NodeID(1), NodeID(2)], LogIndex(9))
    entry.roster = roster
    entry.hold = AddressAssignment(
      number: 5, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
  }

  private mutating func report(
    from node: UInt64, holder: UInt64?, token: UInt64 = 5, applied: UInt64 = 9,
    pin: HostPin = .unknown
  ) {
    var (report, view) = (AddressCandidateReport(runID: 1, releaseDelay: .zero), SegmentView())
    (view.holder, view.token, view.isHealthy) = (holder.map { NodeID($0) }, token, true)
    view.isClaiming = holder == nil && token > 5
    let address = entry.service.address
    (report.views[address], report.health[address]) = (view, ServiceHealth(.healthy))
    (report.appliedIndex, report.pins[address]) = (LogIndex(applied), pin)
    var record = CandidateHealthRecord(report, at: now)
    record.staleAt = .distantFuture
    reports[NodeID(node)] = record
  }

  @Test("only a current report that nothing is left takes a node off the roster")
  mutating func confirmation() {
    entry.service.nodes = [NodeID(1)]
    entry.roster?.hosts = [NodeID(1)]
    entry.roster?.retiring = [NodeID(2)]
    #expect(arbiter.rosterChange(for: entry, cluster) == nil)
    for (applied, pin) in [(8, HostPin.absent), (9, .unknown)] {
      report(from: 2, holder: nil, applied: UInt64(applied), pin: pin)
      #expect(arbiter.rosterChange(for: entry, cluster) == nil)
    }
    report(from: 2, holder: nil, pin: .absent)
    let expected = SegmentChange.roster(over: LogIndex(9), hosts: [NodeID(1)], retiring: [])
    #expect(arbiter.rosterChange(for: entry, cluster) == expected)
  }

  @Test("a holder that only the segment hears stays, unless an operator moves the address")
  mutating func heardHolder() {
    report(from: 2, holder: 1)
    let holder = arbiter.holder(of: entry)
    #expect(holder?.node == NodeID(1) && !arbiter.isServing(entry))
    #expect(arbiter.order(entry, from: holder, to: NodeID(2), .requested) == nil)
    var line = ServiceAddressOverview.AddressStatus(entry: entry, mayFail: 1)
    arbiter.complete(&line, holder)
    #expect(line.isWithoutQuorum && line.condition.state == .serving)
    entry.requestedHolder = NodeID(2)
    #expect(arbiter.order(entry, from: holder, to: NodeID(2), .requested) != nil)
  }

  @Test("the elected holder is adopted with its token, but not while an order is under way")
  mutating func adoption() {
    report(from: 1, holder: 2, token: 4)
    report(from: 2, holder: 2, token: 4)
    #expect(arbiter.record(entry, arbiter.holder(of: entry)) == nil)
    // The target has its new token, but not yet the address.
    report(from: 1, holder: nil, token: 60)
    #expect(arbiter.record(entry, arbiter.holder(of: entry)) == nil)
    report(from: 2, holder: 2, token: 70)
    guard case .place(5, let next) = arbiter.record(entry, arbiter.holder(of: entry)) else {
      Issue.record("the holder is not adopted")
      return
    }
    #expect(next.node == NodeID(2) && next.pinToken == 70)
  }

  @Test("a host gives up the later of two addresses of one pool")
  func pool() {
    var entries = SchedulerHarness(count: 2) { $0.policy = .pool }.entries
    var elections = LocalElections()
    for (index, token) in [(0, 9), (1, 8)] {
      entries[index].roster = entry.roster
      var view = SegmentView()
      view.token = UInt64(token)
      elections.observe(view, of: entries[index].service.address)
    }
    elections.update(entries)
    let first = entries[0].service.address
    #expect(
      elections.takeActions { _ in true } == [
        .init(address: first, action: .election(.admit(false)))
      ])
    #expect(
      elections.takeActions { _ in false } == [
        .init(address: first, action: .election(.admit(true)))
      ])
  }
}
