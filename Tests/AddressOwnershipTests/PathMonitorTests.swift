import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("Probes of addresses")
struct PathMonitorTests {
  /// Three members that probe as scheduled, on a network whose behaviour the test sets.
  private struct Members {
    var monitors = (1...3).map { PathMonitor(node: NodeID($0)) }
    var now = Instant(nanoseconds: 0)
    var addresses = [PathReport.vip]
    var result: (_ node: UInt64) -> PathReport? = { _ in Self.report() }
    private(set) var probes = 0
    private var holder: UInt64 = 0
    private var pending: [(at: Instant, index: Int, report: PathReport)] = []

    static func report(
      _ kind: PathReport.Failure.Kind? = nil, hasWorked: Bool = true, isValid: Bool = true,
      hasGateway: Bool = true
    ) -> PathReport {
      var report = PathReport(PathReport.vip, reachesNetwork: isValid, hasGateway: hasGateway)
      report.failures = kind.map { [.init("the path", $0, hasWorked: hasWorked)] } ?? []
      return report
    }

    mutating func assign(to node: UInt64, mayMove: Bool = true) {
      holder = node
      var subject = PathMonitor.Subject(holder: NodeID(node), assignment: now.nanoseconds)
      subject.mayMove = mayMove
      for index in monitors.indices {
        monitors[index].update(SortedMap(addresses.map { ($0, subject) }), at: now)
        for address in addresses { monitors[index].setServing(address, index + 1 == node, at: now) }
      }
    }

    mutating func run(_ seconds: UInt64) {
      for _ in 0..<seconds * 40 {
        now = now + .milliseconds(25)
        for index in monitors.indices {
          startProbe(index)
          _ = monitors[index].judge(at: now)
        }
        for (at, index, result) in pending where at <= now {
          guard let report = monitors[index].complete(result, at: now) else { continue }
          for other in monitors.indices where other != index {
            monitors[other].receive(report, from: NodeID(UInt64(index + 1)), at: now)
          }
        }
        pending.removeAll { [now] in $0.at <= now }
      }
    }

    private mutating func startProbe(_ index: Int) {
      guard let address = monitors[index].takeDueProbe(at: now),
        let found = result(UInt64(index + 1))
      else { return }
      probes += 1
      var report = PathReport(
        address, reachesNetwork: found.reachesNetwork, hasGateway: found.hasGateway)
      if index + 1 != holder {
        (report.failures, report.newlyWorking) = (found.failures, found.newlyWorking)
      }
      let isSlow = !report.failures.isEmpty || !report.hasGateway
      pending.append((now + .milliseconds(isSlow ? 2400 : 0), index, report))
    }

    func verdicts(of node: Int) -> [String] {
      monitors[node - 1].verdicts.values.map { "\($0)".prefix { $0 != "(" } }.map(String.init)
    }
  }

  private func started(addresses: Int = 1, mayMove: Bool = true) -> Members {
    var members = Members()
    members.addresses = (0..<addresses).compactMap { IPAddress("10.0.\($0 / 200).\($0 % 200 + 1)") }
    members.assign(to: 1, mayMove: mayMove)
    members.run(10)
    return members
  }

  @Test(
    "sixteen broken paths are outages within 10 s, even if one prober has died",
    arguments: [false, true])
  func outage(hasDied: Bool) {
    for offset in UInt64(0)..<4 {
      var members = started(addresses: 16)
      members.run(offset)
      members.result = { hasDied && $0 == 3 ? nil : Members.report(.resolution) }
      members.run(10)
      #expect(members.verdicts(of: 1).count == 16)
      members.run(8)
      #expect(
        members.verdicts(of: 1).allSatisfy { $0 == "unfit" } && members.verdicts(of: 2).isEmpty)
    }
  }

  @Test("only a confirmed failure of all valid probers that implicates the holder moves an address")
  func reluctance() {
    let cases: [(second: PathReport, third: PathReport, mayMove: Bool, expected: [String])] = [
      (Members.report(.balancer), Members.report(), true, []),
      (Members.report(.balancer), Members.report(.resolution, isValid: false), true, ["unfit"]),
      (Members.report(.balancer), Members.report(.balancer), false, ["down"]),
      (Members.report(.balancer), Members.report(.deadBackends), true, ["down"]),
      (Members.report(.directBackend), Members.report(.directBackend), true, ["down"]),
      (Members.report(.balancer, hasWorked: false), Members.report(.balancer), true, ["unfit"]),
      (
        Members.report(.balancer, hasWorked: false), Members.report(.balancer, hasWorked: false),
        true, ["unverified"]
      ),
      (
        Members.report(.resolution, isValid: false), Members.report(.resolution, isValid: false),
        true, ["unverified"]
      ),
    ]
    for (second, third, mayMove, expected) in cases {
      var members = started(mayMove: mayMove)
      members.result = { $0 == 2 ? second : $0 == 3 ? third : Members.report() }
      members.run(20)
      #expect(members.verdicts(of: 1) == expected, "\(second), \(third)")
      #expect(
        members.verdicts(of: 3) == (second.reachesNetwork && !third.reachesNetwork ? ["unfit"] : [])
      )
      members.result = { _ in Members.report() }
      members.run(8)
      #expect((1...3).flatMap(members.verdicts).isEmpty)
    }
  }

  @Test("in a pair, a path that worked from the new holder has worked", arguments: [false, true])
  func pair(hasWorked: Bool) {
    var members = started()
    var passed = Members.report()
    passed.newlyWorking = hasWorked ? ["the path"] : []
    members.result = { $0 == 3 ? nil : passed }
    members.run(10)
    members.assign(to: 2)
    members.result = { $0 == 3 ? nil : Members.report(.balancer, hasWorked: false) }
    members.run(20)
    #expect(members.verdicts(of: 2) == [hasWorked ? "unfit" : "unverified"])
  }

  @Test("one failed round moves nothing")
  func blip() {
    var members = started()
    var failed: [UInt64] = []
    members.result = { node in
      defer { failed.append(node) }
      return Members.report(failed.contains(node) ? nil : .resolution)
    }
    for _ in 0..<20 {
      members.run(1)
      #expect(members.verdicts(of: 1) != ["unfit"])
    }
  }

  @Test("a node that has given way waits twice as long each time")
  func backoff() {
    var members = started()
    for seconds: UInt64 in [30, 60, 120] {
      members.result = { _ in Members.report(.resolution) }
      members.run(15)
      members.assign(to: 2)
      members.result = { _ in Members.report() }
      members.run(seconds - 1)
      #expect(members.verdicts(of: 1) == ["unfit"])
      members.run(2)
      #expect(members.verdicts(of: 1).isEmpty)
      members.assign(to: 1)
    }
  }

  @Test(
    "a lost gateway counts only beside a member that has one", arguments: [[1], [2], [1, 2, 3]])
  func gateway(losers: [Int]) {
    var members = started()
    members.result = { Members.report(hasGateway: !losers.contains(Int($0))) }
    let expected = losers.count == 1 ? losers : []
    var blamed: Set<Int> = []
    for second in 0..<30 {
      if second == 15 { members.result = { _ in Members.report() } }
      members.run(1)
      blamed.formUnion((1...3).filter { !members.verdicts(of: $0).isEmpty })
      if second == 9 { #expect(blamed.sorted() == expected) }
    }
    #expect(blamed.sorted() == expected && (1...3).flatMap(members.verdicts).isEmpty)
  }

  @Test("256 addresses cost a host a probe a second at rest, and four during an outage")
  func budget() {
    var members = started(addresses: 256)
    members.run(54)
    var before = members.probes
    members.run(256)
    #expect((3 * 256...3 * 270).contains(members.probes - before))
    members.result = { _ in Members.report(.resolution) }
    members.run(75)
    #expect(members.verdicts(of: 1).count == 256)
    before = members.probes
    members.run(128)
    #expect((3 * 500...3 * 530).contains(members.probes - before))
  }

  @Test("one prober's own fault is no outage, although the others' passes are minutes old")
  func oldPasses() {
    var members = started(addresses: 256)
    members.run(600)
    members.result = { Members.report($0 == 2 ? .balancer : nil) }
    for _ in 0..<60 {
      members.run(1)
      #expect(members.verdicts(of: 1).isEmpty)
    }
  }
}
