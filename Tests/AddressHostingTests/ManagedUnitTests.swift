import AddressHosting
import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@Suite("A managed unit, as kvnode sees it")
struct ManagedUnitTests {
  @Test("the first takeover is blocked until the supervisor confirms the stop")
  func firstTakeover() throws {
    let host = try ScriptedHost {
      $0.options.unit = ManagedSystemdUnit("db.service", stopSeconds: 3)
    }
    host.wait(.seconds(20))
    #expect(host.health?.blocksTakeover == true && host.health?.state == .unknown)
    host.reply(.ready([]), from: ScriptedHost.unit)
    #expect(host.health?.blocksTakeover == false)
  }

  @Test("a new stop timeout restarts nothing, and is confirmed only after the supervisor's reply")
  func newStopTimeout() throws {
    let host = try ScriptedHost.withUnit()
    host.hold()
    host.entry.hold = AddressAssignment(
      number: 7, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
    host.entry.hold?.retired = RetiredSettings(at: LogIndex(8))
    host.entry.service.options.unit = ManagedSystemdUnit("db.service", stopSeconds: 2)
    host.update()
    #expect(host.health?.isReconfiguring == true)
    host.reply(.updated(rejection: nil), from: ScriptedHost.unit)
    #expect(host.health?.isReconfiguring == false && host.events.isEmpty)
    #expect(!host.requests.contains(.release(Term(7))))
  }

  @Test(
    "survivors block a takeover beyond the stop timeout, and silence does not clear them",
    arguments: [false, true])
  func survivors(isFirstTakeover: Bool) throws {
    let host = try ScriptedHost.withUnit()
    host.hold(for: .seconds(1))
    if !isFirstTakeover {
      host.entry.hold = AddressAssignment(
        number: 7, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
      host.update()
    }
    host.beginRelease()
    host.reply(.released(Term(7)))
    for status in [HostCondition.Status.isFalse, .unknown, nil] {
      host.conditions[.unitContained] = status
      host.wait(.seconds(10))
      #expect(host.events.isEmpty && host.health?.blocksTakeover == true)
    }
    host.conditions[.unitContained] = .isTrue
    host.wait(.milliseconds(100))
    #expect(host.events == [.released(7)] && host.health?.blocksTakeover == false)
  }

  @Test("without its supervisor a unit counts as running until its lease and stop timeout end")
  func deadSupervisor() throws {
    let host = try ScriptedHost.withUnit()
    host.hold(for: .seconds(1))
    host.handle(.closed(try #require(host.channels[ScriptedHost.unit]), reason: "gone"))
    host.reply(.released(Term(7)))
    host.wait(.milliseconds(3900))
    #expect(host.events.isEmpty)
    host.wait(.milliseconds(100))
    #expect(host.events == [.refused(7)])
  }

  @Test("a network check runs on the holder only, and counts after the grace time or a pass")
  func holderOnlyCheck() throws {
    let host = try ScriptedHost.withUnit {
      $0.check = HealthCheck(.tcp($0.address, port: 5432))
      $0.options.startGrace = .seconds(10)
    }
    #expect(host.checks == 0 && host.health?.state == .healthy)
    host.checkResult = "refused"
    host.hold()
    host.wait(.seconds(9))
    #expect(host.health?.state == .unknown)
    host.wait(.seconds(2))
    #expect(host.health?.state == .failing)
    for status in [HostCondition.Status.unknown, .isTrue] {
      host.conditions[.unitActive] = status
      host.wait(.seconds(1))
      #expect(host.health?.state == .unknown, "a restart begins a new grace time")
    }
    host.checkResult = .some(nil)
    host.wait(.seconds(1))
    host.checkResult = "hung"
    host.wait(.seconds(3))
    host.release()
    #expect(host.health == ServiceHealth(.failing, "hung"))
    host.wait(.seconds(13))
    #expect(host.health?.state == .healthy)
  }

  private func hostWithFailingCheck() throws -> ScriptedHost {
    let host = try ScriptedHost.withUnit {
      $0.check = HealthCheck(.tcp($0.address, port: 5432))
      $0.options.startGrace = .seconds(2)
    }
    host.checkResult = "refused"
    return host
  }

  @Test("a unit that keeps failing its check is restarted, with a backoff that a pass resets")
  func restart() throws {
    let host = try hostWithFailingCheck()
    for (number, delay) in zip(UInt64(1)..., [UInt64(30), 60, 120, 240, 480, 600, 600, 30]) {
      host.hold(number, for: .seconds(3600))
      if number == 8 {
        host.wait(.seconds(10))
        host.checkResult = .some(nil)
        host.wait(.seconds(700))
        host.checkResult = "hung"
      }
      host.wait(.seconds(delay))
      #expect(!host.requests.contains(.release(Term(number))))
      host.wait(.seconds(5))
      host.reply(.released(Term(number)))
      #expect(host.events.isEmpty, "the unit has not stopped yet")
      host.reply(.released(Term(number)), from: ScriptedHost.unit)
      try #require(host.events == [.refused(number)] && host.health?.state == .failing)
    }
  }

  @Test("a check that has never passed is reported as such, until it is changed")
  func neverPassed() throws {
    let host = try hostWithFailingCheck()
    var isReported: Bool { host.health?.remark.contains("never passed") == true }
    host.hold()
    host.wait(.seconds(1))
    #expect(!isReported)
    host.wait(.seconds(3))
    #expect(isReported)
    host.release()
    #expect(isReported)
    host.hold(8)
    host.wait(.seconds(1))
    #expect(isReported && host.health?.state == .unknown)
    host.entry.service.check = HealthCheck(.tcp(host.entry.service.address, port: 5433))
    host.update()
    #expect(!isReported)
  }

  @Test(
    "a stopping node sends the release notice only for a stopped unit", arguments: [true, false])
  func shutdown(hasSurvivors: Bool) throws {
    let host = try ScriptedHost.withUnit()
    host.hold(for: .seconds(1))
    host.stop()
    #expect(host.notices == 0 && !host.host.hasStopped)
    if hasSurvivors {
      host.conditions[.unitContained] = .isFalse
    } else {
      host.reply(.released(Term(7)), from: ScriptedHost.unit)
    }
    host.wait(.seconds(5))
    #expect(host.notices == (hasSurvivors ? 0 : 1) && host.host.hasStopped && host.channels.isEmpty)
  }
}
