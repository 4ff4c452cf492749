import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes

@testable import AddressOwnership

/// A leader with three members, whose proposals commit at once.
struct SchedulerHarness {
  static let times = ServiceAddressTiming(
    maxElectionTimeout: .milliseconds(600), heartbeat: .milliseconds(50))
  static let unit = ManagedSystemdUnit("db.service", stopSeconds: 3)
  static var survivors: ServiceHealth {
    var health = ServiceHealth(.unknown, "2 processes left")
    health.blocksTakeover = true
    return health
  }

  var scheduler = ServiceAddressScheduler(times)
  var cluster = AddressClusterView(leader: NodeID(3), members: (1...3).map { NodeID($0) })
  var entries: [ServiceAddressEntry]
  /// What each node reports for every address. A node without a value is silent.
  var health: [UInt64: ServiceHealth] = [:]
  var editReport: (UInt64, inout AddressCandidateReport) -> Void = { _, _ in }
  private(set) var now = Instant(nanoseconds: 60_000_000_000)
  private var index = LogIndex(10)

  init(count: UInt8 = 1, _ change: (inout ServiceAddress) -> Void = { _ in }) {
    entries = (1...count).compactMap { IPAddress(bytes: [10, 0, 0, $0]) }.map {
      var service = ServiceAddress($0, name: "web", policy: .spread)
      change(&service)
      return ServiceAddressEntry(service)
    }
    for node in cluster.members { health[node.number] = ServiceHealth(.healthy) }
    cluster.spareVoters = 1
    scheduler.becomeLeader(Term(1), at: now)
    commit()
  }

  var holder: UInt64? { entries[0].hold?.node.number }
  var overview: ServiceAddressOverview { scheduler.overview(entries, cluster, at: now) }
  var condition: ServiceAddressCondition { overview.lines[0].condition }

  mutating func commit() {
    index = index.next
    scheduler.update(entries, index: index, at: now)
  }

  mutating func powerOff(_ node: UInt64) {
    health[node] = nil
    cluster.responsive.removeAll { $0.number == node }
  }

  mutating func run(seconds: UInt64) {
    for _ in 0..<seconds * 10 {
      now = now + .milliseconds(100)
      for node in cluster.members { report(from: node) }
      guard scheduler.isDue(at: now) else { continue }
      for operation in scheduler.decide(entries, cluster, at: now) { apply(operation) }
    }
  }

  mutating func report(from node: NodeID) {
    guard let found = health[node.number] else { return }
    var report = AddressCandidateReport(runID: 1, releaseDelay: Self.times.sublease)
    report.appliedIndex = index
    for entry in entries { report.health[entry.service.address] = found }
    report.released = entries.compactMap(\.hold).filter { $0.node == node && $0.isRevoked }.map(
      \.number)
    editReport(node.number, &report)
    _ = scheduler.handleReport(report, from: node, entries, at: now)
  }

  private mutating func apply(_ operation: ServiceAddressOperation) {
    for (i, entry) in entries.enumerated() {
      if case .revoke(entry.service.address, _) = operation { entries[i].hold?.isRevoked = true }
      if case .confirm(entry.service.address, _) = operation { entries[i].hold?.retired = nil }
      if case .pin(entry.service.address, .adopt(_, let next, false)) = operation {
        entries[i].hold?.number = index.next.number
        entries[i].hold?.runID = next.runID
      }
      guard case .pass(entry.service.address, _, let next) = operation else { continue }
      entries[i].end(at: .zero)
      guard let next else { continue }
      entries[i].hold = AddressAssignment(
        number: index.next.number, node: next.node, runID: next.runID,
        releaseDelay: next.releaseDelay,
        since: .zero, reason: next.reason)
      entries[i].hold?.downtime = next.downtime
      entries[i].requestedHolder = nil
    }
    commit()
  }
}
