import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressHosting

@Suite("A pinned address in kvnode")
struct HostedPinTests {
  private let plain = GuardPin(Term(7))
  private let withUnit = GuardPin(Term(7), unit: .init("db.service", stopSeconds: 3))

  private func record(_ token: UInt64, hasSucceeded: Bool = false) -> AssignmentHook {
    AssignmentHook(
      hook: "route", address: "10.0.0.80", service: "db", fencingToken: token,
      timeoutMilliseconds: ServiceAddressOptions.defaultHookTimeout.milliseconds,
      hasSucceeded: hasSucceeded ? true : nil)
  }

  private func pinnedUnit() throws -> ScriptedHost {
    let host = try ScriptedHost.withUnit()
    host.hold()
    host.perform(.pin(7))
    #expect(host.requests.count { $0 == .pin(withUnit) } == 1 && host.pin == .unknown)
    host.report(withUnit)
    #expect(host.pin == .present(.init(number: 7, isComplete: false)) && host.events.isEmpty)
    host.report(withUnit, from: ScriptedHost.unit)
    #expect(host.pin == .present(.init(number: 7)) && host.events == [.pinFinished(failure: nil)])
    return host
  }

  @Test("the unit is unpinned before its address")
  func unpin() throws {
    let host = try pinnedUnit()
    let until = host.now + .seconds(2)
    host.perform(.unpin(7, until: until))
    for (count, endpoint) in zip(1..., [ScriptedHost.unit, .vipguard]) {
      #expect(host.requests.count { $0 == .unpin(Term(7), until: until) } == count)
      #expect(host.pin != .absent)
      host.report(nil, from: endpoint)
    }
    #expect(host.pin == .absent && host.marker == nil && host.events.count == 1)
  }

  @Test("an inherited pin is healthy only with its unit", arguments: [false, true])
  func inherited(isUnitPinned: Bool) throws {
    let host = try pinnedUnit()
    host.restart()
    host.report(withUnit)
    host.update()
    host.report(isUnitPinned ? withUnit : nil, from: ScriptedHost.unit)
    for endpoint in [.vipguard, ScriptedHost.unit] { host.reply(.ready([]), from: endpoint) }
    host.wait(.seconds(2))
    #expect(host.health?.state == (isUnitPinned ? .healthy : .failing))
  }

  @Test("a release waits for a unit that only the guard's record names")
  func release() throws {
    let host = try pinnedUnit()
    host.restart()
    host.report(withUnit)
    host.perform(.release(7))
    host.conditions = [:]
    host.wait(.seconds(20))
    #expect(host.requests.isEmpty && host.events.isEmpty)
    host.report(withUnit, from: ScriptedHost.unit)
    for endpoint in [ScriptedHost.unit, .vipguard] { host.report(nil, from: endpoint) }
    host.reply(.released(Term(7)))
    #expect(host.pin == .unknown && host.events.isEmpty)
    host.reply(.released(Term(7)), from: ScriptedHost.unit)
    #expect(host.pin == .absent && host.events == [.released(7)])
  }

  @Test("the release hook runs only once the pin is known to be gone", arguments: [false, true])
  func hooks(hasRebooted: Bool) throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.hold()
    host.finishHook()
    host.perform(.pin(7))
    host.report(plain)
    host.stop()
    #expect(host.host.hasStopped && host.hooks.map(\.action) == [.claim])
    host.restart(unreleased: [record(7)])
    #expect(host.hooks.isEmpty)
    if !hasRebooted { host.report(plain) }
    host.wait(.seconds(1))
    #expect(host.hooks.map(\.action) == (hasRebooted ? [.release] : []))
  }

  @Test("a restart repeats the claim hook only if it had not succeeded", arguments: [false, true])
  func inheritedClaim(hasSucceeded: Bool) throws {
    let host = try ScriptedHost { ($0.hook, $0.options.hookFailureCounts) = ("route", true) }
    host.hold()
    host.finishHook(failure: hasSucceeded ? nil : "failed")
    host.perform(.pin(7))
    host.report(plain)
    host.restart(unreleased: [record(7, hasSucceeded: hasSucceeded)])
    // An earlier restart has renumbered the pin.
    host.report(GuardPin(Term(9)))
    host.update()
    host.wait(.seconds(1))
    #expect(host.health?.state == (hasSucceeded ? .healthy : .failing))
    host.wait(.seconds(10))
    #expect(host.hooks.map(\.action) == (hasSucceeded ? [] : [.claim]))
    host.finishHook()
    #expect(host.health?.state == .healthy)
  }

  @Test(
    "a claim hook that had not started runs after the previous assignment's release",
    arguments: [nil, false, true])
  func unstartedClaim(hasPreviousSucceeded: Bool?) throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.hold()
    host.perform(.pin(7))
    host.report(plain)
    let previous = hasPreviousSucceeded.map { [record(3, hasSucceeded: $0)] } ?? []
    host.restart(unreleased: previous)
    #expect(host.hooks.isEmpty)
    host.report(GuardPin(Term(9)))
    if !previous.isEmpty { host.finishHook() }
    #expect(host.hooks.map(\.action) == previous.map { _ in .release } + [.claim])
    #expect(host.hooks.map(\.token) == previous.map(\.fencingToken) + [7])
  }

  @Test(
    "a pin whose hook a full disk kept from being recorded claims again once it is confirmed",
    arguments: [nil, PinMarker.unknown])
  func unrecordedHook(marker: PinMarker?) throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.hold()
    host.perform(.pin(7))
    host.report(plain)
    host.marker = marker
    for _ in 1...2 {
      host.restart()
      host.update()
      host.report(plain)
      host.wait(.seconds(1))
      #expect(host.hooks.isEmpty && host.health?.state == .unknown)
    }
    host.perform(.pin(7))
    #expect(host.hooks.map(\.action) == [.claim] && host.marker == PinMarker(assignment: record(7)))
  }

  @Test("a hook that was added to a pinned address does not run after a restart")
  func addedHook() throws {
    let host = try ScriptedHost()
    host.hold()
    host.perform(.pin(7))
    host.report(plain)
    host.entry.service.hook = "route"
    host.update()
    host.restart()
    host.report(plain)
    host.update()
    host.perform(.pin(7))
    host.wait(.seconds(20))
    #expect(host.hooks.isEmpty && host.health?.state == .healthy)
  }

  @Test("a node that is catching up is not healthy for a group that its pin lacks")
  func outdatedGroup() throws {
    let host = try ScriptedHost()
    host.hold()
    host.perform(.pin(7))
    host.report(plain)
    host.restart()
    host.report(plain)
    host.entry.service.options.group = [try #require(IPAddress("10.0.0.81"))]
    host.update()
    host.wait(.seconds(1))
    #expect(host.health?.state == .unknown && host.health?.remark.contains("10.0.0.81") == true)
    host.entry.service.options.group = []
    host.update()
    host.wait(.seconds(1))
    #expect(host.health?.state == .healthy)
  }

  @Test("a guard that dies during the request leaves the pin unknown", arguments: [false, true])
  func guardDies(hasPinned: Bool) throws {
    let host = try ScriptedHost()
    host.hold()
    host.perform(.pin(7))
    host.handle(.closed(try #require(host.channels[.vipguard]), reason: "killed"))
    host.conditions = [:]
    host.wait(.seconds(5))
    #expect(host.pin == .unknown && host.events.isEmpty)
    if hasPinned { host.report(plain) }
    host.reply(.condition(HostCondition(.addressUsable, .isTrue, at: host.now)))
    #expect(host.events.last == (hasPinned ? .pinFinished(failure: nil) : .guardGone))
  }

  @Test("a rejected pin leaves the lease as it was")
  func rejected() throws {
    let host = try ScriptedHost()
    host.hold()
    host.perform(.pin(7))
    host.reply(.pinned(nil, rejection: "too old"))
    #expect(host.events == [.pinFinished(failure: "too old")] && host.pin == .absent)
  }

  @Test("a restarted kvnode changes the backends only when confirmed, and after checking them")
  func backends() throws {
    let host = try ScriptedHost()
    var balancer = LoadBalancerConfig(on: host.entry.service.address, port: 80, isUDP: false)
    (balancer.backends, balancer.check) = ([try #require(.init("10.0.0.4:80"))], "tcp")
    host.entry.service.options.balancers = [balancer]
    host.answers = { _, _ in false }
    host.restart()
    host.update()
    host.report(plain)
    host.perform(.pin(7))
    host.wait(.milliseconds(200))
    #expect(host.requests.isEmpty)
    host.answers = { _, _ in true }
    host.wait(.seconds(10))
    #expect(host.rules.first?.buckets.isEmpty == false)
  }

  /// A host without a pin, whose node learns that the address is pinned to it.
  private func withoutItsPin() throws -> ScriptedHost {
    let host = try ScriptedHost()
    host.entry.hold = AddressAssignment(
      number: 7, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
    host.entry.hold?.pin = AddressPin(at: LogIndex(8))
    host.update()
    host.perform(.claim(7, until: host.now + .seconds(2)))
    #expect(host.pin == .unknown && host.events == [.refused(7)])
    #expect(host.requests == [.detect, .detect])
    return host
  }

  @Test("a rebooted host probes before it claims the address or confirms an unpin")
  func rebooted() throws {
    let host = try withoutItsPin()
    host.reply(.detected(nil))
    let until = host.now + .seconds(2)
    host.perform(.claim(7, until: until))
    #expect(host.pin == .absent && host.requests.last == .claim(Term(7), until: until))
  }

  @Test("a node whose previous host has answered waits for the operator, even after silence")
  func moved() throws {
    let host = try withoutItsPin()
    host.reply(.detected(HardwareAddress(bytes: [2, 0, 0, 0, 0, 9])))
    host.wait(.seconds(70))
    host.reply(.detected(nil))
    host.perform(.claim(7, until: host.now + .seconds(2)))
    #expect(host.pin == .unknown && host.requests == [.detect, .detect])
    #expect(host.health?.remark.hasSuffix("--host-is-off 1") == true)
    host.entry.hold?.pin = nil
    host.update()
    #expect(host.pin == .absent && host.health?.state == .healthy)
  }

  @Test("a new assignment repeats a probe that was answered")
  func probesAgain() throws {
    let host = try withoutItsPin()
    host.reply(.detected(HardwareAddress(bytes: [2, 0, 0, 0, 0, 9])))
    host.entry.hold?.number = 12
    host.update()
    #expect(host.pin == .unknown && host.requests == [.detect, .detect, .detect])
    host.reply(.detected(nil))
    #expect(host.pin == .absent && host.health?.state == .healthy)
  }

  @Test("a forced pin probes first", arguments: [nil, HardwareAddress(bytes: [2, 0, 0, 0, 0, 9])])
  func forced(answer: HardwareAddress?) throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.perform(.forcePin(7, token: nil))
    #expect(host.requests == [.detect, .detect])
    host.reply(.detected(answer))
    guard answer == nil else {
      #expect(host.requests.count == 2 && "\(host.events)".contains("power it off"))
      return
    }
    host.reply(.claimed(Term(7)))
    #expect(host.marker == PinMarker(assignment: record(7)))
    host.report(GuardPin(Term(7), isForced: true))
    #expect(host.events.last == .pinFinished(failure: nil) && host.notices == 0)
  }

  @Test("a hook gets its assignment's token")
  func assignedToken() throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.entry.hold = AddressAssignment(
      number: 7, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
    host.entry.hold?.token = 9000
    host.update()
    host.hold()
    host.perform(.pin(7))
    #expect(host.marker == PinMarker(assignment: record(9000)))
  }

  @Test("an assignment that resumes after a forced pin has a higher token than the pin")
  func resumedToken() throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.perform(.forcePin(7, token: 9000))
    host.reply(.detected(nil))
    host.reply(.claimed(Term(7)))
    host.report(GuardPin(Term(7), isForced: true))
    host.finishHook()
    host.release()
    host.report(nil)
    host.finishHook()
    host.hold(5)
    host.perform(.pin(5))
    #expect(host.marker == PinMarker(assignment: record(9001)))
  }

  @Test("a forced pin reports its hook's token, also after a restart", arguments: [nil, 9000])
  func forcedToken(token: UInt64?) throws {
    let host = try ScriptedHost { $0.hook = "route" }
    host.perform(.forcePin(7, token: token))
    host.reply(.detected(nil))
    host.reply(.claimed(Term(7)))
    #expect(host.marker == PinMarker(assignment: record(token ?? 7)))
    for _ in 0..<2 {
      host.report(GuardPin(Term(7), isForced: true))
      #expect(host.pin == .present(.init(number: 7, isForced: true, token: token)))
      host.restart()
    }
  }
}

extension ScriptedHost {
  fileprivate func report(_ pin: GuardPin?, from endpoint: GuardEndpoint = .vipguard) {
    guard let hello = hellos[endpoint] else { return }
    reply(.pinned(pin.map { PinRecord($0, of: hello) }, rejection: nil), from: endpoint)
  }
}
