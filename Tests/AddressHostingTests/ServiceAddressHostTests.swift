import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressHosting

@Suite("A service address on its host")
struct ServiceAddressHostTests {
  @Test("a conflict in a group names the address, or the candidates if vipguard does not")
  func groupConflict() throws {
    let member = try #require(IPAddress("10.0.0.81"))
    let other = try #require(HardwareAddress(bytes: [2, 0, 0, 0, 0, 9]))
    let holder = try ScriptedHost { $0.options.group = [member] }
    holder.hold()
    holder.reply(.conflict(member, other))
    #expect(holder.health?.remark.contains("address 10.0.0.81;") == true)
    let host = try ScriptedHost { $0.options.group = [member] }
    host.perform(.claim(7, until: host.now + .seconds(1)))
    host.reply(.conflict(member, other))
    host.reply(.refused(Term(7), .conflict(other)))
    #expect(host.health?.remark.contains("address 10.0.0.81;") == true)
    host.wait(.seconds(6))
    host.reply(.detected(other))
    #expect(host.health?.remark.contains("address 10.0.0.80 or 10.0.0.81;") == true)
  }

  @Test("health is unknown until the first check, also after the check is changed")
  func unchecked() throws {
    let host = try ScriptedHost { $0.check = HealthCheck(.program("primary")) }
    #expect(host.health?.state == .unknown)
    host.wait(.seconds(1))
    #expect(host.health == ServiceHealth(.failing, "no response within 1000 ms"))
    host.entry.service.check?.interval = .seconds(2)
    host.update()
    #expect(host.health?.state == .unknown)
  }

  @Test("a standby follows its guard's conditions, and is unknown without them")
  func conditions() throws {
    let host = try ScriptedHost()
    let expected: [(HostCondition.Kind, HostCondition.Status?, ServiceHealth.State)] = [
      (.trafficPasses, .isFalse, .failing), (.addressUsable, .isFalse, .unable),
      (.addressUsable, nil, .unknown), (.trafficPasses, .unknown, .unknown),
      (.addressUsable, .isTrue, .unknown), (.trafficPasses, .isTrue, .healthy),
    ]
    for (kind, status, state) in expected {
      host.conditions[kind] = status
      host.wait(HostCondition.validity)
      #expect(host.health?.state == state, "\(kind)")
    }
  }

  @Test("a hold ends if a renewal is not confirmed", arguments: [true, false])
  func renewal(isConfirmed: Bool) throws {
    let host = try ScriptedHost()
    host.hold(for: .seconds(1))
    let until = host.now + .seconds(2)
    host.perform(.renew(7, until: until))
    if isConfirmed { host.reply(.renewed(Term(7), until: until)) }
    host.wait(.seconds(1))
    #expect(host.events == (isConfirmed ? [] : [.guardGone]))
    #expect((host.health?.state == .healthy) == isConfirmed)
  }

  @Test("a release that is not confirmed is not reported as one")
  func unconfirmedRelease() throws {
    let host = try ScriptedHost()
    host.hold(for: .seconds(1))
    host.beginRelease()
    host.wait(.seconds(2))
    #expect(host.events == [.guardGone])
  }

  @Test("claims that keep failing make the host unable for a while")
  func rejectedClaims() throws {
    let host = try ScriptedHost { $0.hook = "notify" }
    for _ in 0..<10 {
      host.perform(.claim(7, until: host.now + .seconds(1)))
      host.reply(.refused(Term(7), .staleTerm(known: Term(9))))
    }
    #expect(host.health?.state == .unable && host.hooks.isEmpty)
    host.wait(.seconds(3))
    #expect(host.health?.state == .healthy)
  }

  @Test("claim and release hooks alternate, and do not pile up behind a slow one")
  func hookOrder() throws {
    let leftover = AssignmentHook(
      hook: "old", address: "10.0.0.80", service: "db", fencingToken: 1, timeoutMilliseconds: 1000)
    let host = try ScriptedHost(unreleased: [leftover]) { $0.hook = "notify" }
    host.hold(2)
    #expect(host.hooks.map(\.action) == [.release])
    host.finishHook()
    for number in UInt64(2)..<50 {
      host.release(number)
      host.hold(number + 1)
    }
    for _ in 0..<5 { host.finishHook() }
    host.stop()
    #expect(host.hooks.map(\.action) == [.release, .claim, .release, .claim, .release])
    #expect(!host.host.hasStopped)
    host.finishHook()
    #expect(host.host.hasStopped && host.channels.isEmpty)
  }
}
