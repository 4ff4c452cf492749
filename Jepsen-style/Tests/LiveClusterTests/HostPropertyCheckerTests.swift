import Exemptions
import Testing

@testable import LiveCluster

@Suite("The checker of host faults")
struct HostPropertyCheckerTests {
  private var checker = HostPropertyChecker([.plain])
  private let start = ContinuousClock.now
  private var broken: [HostViolation.Property] { checker.violations.keys.map(\.property) }

  init() {
    checker.reported[.plain] = ReportedAddress(holder: 1, isHealthy: true, standbys: [2])
    checker.observe(holders: [.plain: [1: [.arp]]])
  }

  private mutating func probe(at seconds: Int..., failing: Set<ClientPath> = []) {
    for second in seconds {
      checker.observe(
        reachable: Set(checker.paths).subtracting(failing), at: start + .seconds(second))
    }
  }

  @Test("different evidence from two hosts is an overlap")
  mutating func overlap() {
    checker.observe(holders: [.plain: [1: [.arp], 2: [.forwarding]]])
    #expect(broken == [.exclusive])
  }

  @Test("status may lag behind each outage by five seconds")
  mutating func lag() {
    probe(at: 0, 5, failing: [.client(.plain)])
    probe(at: 6)
    #expect(checker.unserved.isEmpty)
    probe(at: 7, 12, failing: [.client(.plain)])
    #expect(broken.isEmpty && !checker.isConclusive && checker.unserved == [.plain])
    probe(at: 13, failing: [.client(.plain)])
    #expect(broken == [.truthful])
  }

  @Test("a reported outage may last only without a standby", arguments: [[], [2]])
  mutating func outage(standbys: [Int]) {
    checker.reported[.plain] = ReportedAddress(holder: 1, isHealthy: false, standbys: standbys)
    probe(at: 0, 16, failing: [.client(.plain), .container(2, .plain)])
    #expect(broken == (standbys.isEmpty ? [] : [.truthful]))
  }

  @Test("status must name the host that serves")
  mutating func wrongHolder() {
    checker.observe(holders: [.plain: [2: [.arp]]])
    probe(at: 0, 6)
    #expect(broken == [.truthful])
  }

  @Test("status that stays missing fails the run, although nothing contradicts it")
  mutating func statusStaysMissing() {
    checker.reported = [:]
    for second in 0..<200 { probe(at: second) }
    #expect(broken.isEmpty && !checker.exemptions.passed)
  }

  @Test("outages that each stay below the status lag fail the run if they keep returning")
  mutating func flapping() {
    for start in stride(from: 0, to: 1000, by: 5) {
      probe(at: start, start + 1, start + 2, failing: [.client(.plain)])
      probe(at: start + 3)
    }
    #expect(broken.isEmpty && !checker.exemptions.passed)
  }

  @Test("an excuse counts once, only if its path is cut, and ends with the fault")
  mutating func excuses() {
    checker.excused = [.inbound(2), .outbound(2)]
    probe(at: 0, 1, failing: [.inbound(2)])
    checker.endFault()
    #expect(checker.exemptions.applied[.pathCutByFault] == 1 && checker.excused.isEmpty)
  }

  @Test("missing status is not healed")
  mutating func missingStatus() {
    checker.reported = [:]
    probe(at: 0)
    #expect(checker.unserved == [.plain] && checker.lackingStandbys == [.plain])
  }

  @Test(
    "only the fault may cut other traffic",
    arguments: [ClientPath.container(2, .plain), .inbound(2), .outbound(2)])
  mutating func otherTraffic(path: ClientPath) {
    checker.excused = [path]
    probe(at: 0, 6, failing: [path])
    #expect(broken.isEmpty)
    checker.excused = []
    probe(at: 7, 13, failing: [path])
    #expect(broken == [.harmless])
  }
}
