import ClientProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("The evidence that placement accepts")
struct PlacementEvidenceTests {
  @Test("a port without backends does not keep the others from moving")
  func partialService() {
    var leader = SchedulerHarness { service in
      service.options.balancers = (1...3).map { .init(on: service.address, port: $0, isUDP: false) }
    }
    var partial = ServiceHealth(.failing, "tcp/3: 0 of 1 backends active")
    partial.servedPorts = 2
    leader.health = [1: partial, 2: partial, 3: partial]
    leader.run(seconds: 2)
    #expect(leader.holder == 1 && leader.condition.state == .down)
    leader.health[1]?.servedPorts = 1
    leader.run(seconds: 1)
    #expect(leader.holder == 1, "the other nodes may be about to notice the same")
    leader.run(seconds: 2)
    #expect(leader.holder == 2)
    leader.entries[0].requestedHolder = NodeID(3)
    leader.commit()
    leader.run(seconds: 2)
    #expect(leader.holder == 3)
  }

  @Test("retired settings stay until the holder has applied the change", arguments: [true, false])
  func confirmation(isLagging: Bool) {
    var leader = SchedulerHarness()
    leader.run(seconds: 2)
    leader.entries[0].hold?.retired = RetiredSettings(at: LogIndex(5))
    leader.commit()
    leader.health[1]?.isReconfiguring = !isLagging
    leader.editReport = { if isLagging { $1.appliedIndex = LogIndex(4) } }
    leader.run(seconds: 2)
    #expect(leader.entries[0].hold?.retired != nil)
    (leader.health[1], leader.editReport) = (ServiceHealth(.healthy), { _, _ in })
    leader.run(seconds: 1)
    #expect(leader.holder == 1 && leader.entries[0].hold?.retired == nil)
  }

  @Test("a holder that lacks the latest definition stays, but is not shown as serving")
  func laggingHolder() {
    var leader = SchedulerHarness()
    leader.run(seconds: 2)
    leader.entries[0].service.check = HealthCheck(.program("new"))
    leader.commit()
    leader.editReport = { if $0 == 1 { $1.appliedIndex = LogIndex(4) } }
    leader.run(seconds: 3)
    #expect(leader.holder == 1 && leader.condition.state == .unknown)
    leader.editReport = { _, _ in }
    leader.run(seconds: 1)
    #expect(leader.condition.state == .serving)
  }

  @Test("a standby's health under an earlier definition evicts no holder")
  func outdatedHealth() {
    var leader = SchedulerHarness()
    leader.run(seconds: 2)
    leader.entries[0].service.check = HealthCheck(.program("broken"))
    leader.commit()
    leader.health[1] = ServiceHealth(.failing)
    leader.editReport = { if $0 != 1 { $1.appliedIndex = LogIndex(1) } }
    leader.run(seconds: 2)
    #expect(leader.holder == 1 && leader.entries[0].past.isEmpty)
    leader.editReport = { _, _ in }
    leader.run(seconds: 2)
    #expect(leader.holder == 2)
  }
}
