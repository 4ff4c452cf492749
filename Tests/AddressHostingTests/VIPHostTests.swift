import AddressHosting
import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@Suite("The VIP on its host")
struct VIPHostTests {
  private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }

  private func standby() throws -> VIPHost {
    let hello = GuardHello(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1),
      addresses: [.init(address: try #require(IPAddress("10.0.0.100")), interface: "eth0")],
      lifetimeSeconds: 2, port: 7379)
    var host = VIPHost(hello, seed: 1, at: at(0))
    host.tick(at: at(0))
    for kind in [HostCondition.Kind.addressUsable, .trafficPasses] {
      host.handle(.reply(1, .condition(HostCondition(kind, .isTrue, at: at(0)))), at: at(0))
    }
    host.handle(.reply(1, .ready([])), at: at(0))
    #expect(host.hasStarted && reports(&host) == [.vipTier(.fence)])
    return host
  }

  private func holder(until: Instant) throws -> VIPHost {
    var host = try standby()
    host.perform(.claim(Term(1), until: until), at: at(0))
    host.handle(.reply(1, .claimed(Term(1))), at: at(0))
    #expect(reports(&host) == [.servesVIP(true), .vip(.claimed(Term(1)))])
    return host
  }

  private func reports(_ host: inout VIPHost) -> [HostingReport] {
    host.takeActions().compactMap { if case .report(let report) = $0 { report } else { nil } }
  }

  @Test("outdated conditions are a problem for a standby, and only false ones for a holder")
  func conditions() throws {
    var (standby, holder) = (try standby(), try holder(until: at(60_000)))
    standby.tick(at: standby.nextDeadline)
    #expect(reports(&standby) == [.vipProblem("no recent response from vipguard")])
    holder.tick(at: at(5000))
    #expect(reports(&holder) == [.vipUnverified("no recent response from vipguard")])
    let blocked = HostCondition(.trafficPasses, .isFalse, "blocked", at: at(5000))
    holder.handle(.reply(1, .condition(blocked)), at: at(5000))
    #expect(reports(&holder) == [.vipProblem("blocked"), .vipUnverified(nil)])
    #expect(holder.heldTerm == Term(1))
  }

  @Test("connections are admitted before the claim is sent, and no longer after its rejection")
  func earlyAdmission() throws {
    var host = try standby()
    host.perform(.claim(Term(1), until: at(300)), at: at(0))
    #expect(host.takeActions().first == .report(.servesVIP(true)))
    host.handle(.reply(1, .refused(Term(1), .late)), at: at(0))
    #expect(reports(&host).first == .servesVIP(false))
  }

  @Test("an expired lease keeps the connections until the replica releases the VIP")
  func pause() throws {
    var host = try holder(until: at(300))
    host.handle(.reply(1, .lost(Term(1), .expired)), at: at(300))
    #expect(reports(&host) == [.vip(.lost(Term(1), .expired))])
    host.perform(.claim(Term(1), until: at(600)), at: at(310))
    host.handle(.reply(1, .refused(Term(1), .late)), at: at(600))
    #expect(!reports(&host).contains(.servesVIP(false)))
    host.perform(.release, at: at(700))
    #expect(reports(&host) == [.servesVIP(false)])
  }

  @Test("the listeners stop accepting only after vipguard has confirmed the latest drain")
  func drain() throws {
    var host = try holder(until: at(300))
    for isAbandoned in [true, false] {
      host.perform(.drain, at: at(0))
      #expect(host.takeActions() == [.report(.drainVIP(.endKeepAlive))])
      host.complete(.endKeepAlive, at: at(0))
      #expect(host.takeActions() == [.send(1, .drain(Term(1)))])
      guard isAbandoned else { break }
      host.perform(.resume, at: at(0))
      #expect(host.takeActions() == [.report(.resumeVIP), .send(1, .resume(Term(1)))])
    }
    for expected in [[], [HostingReport.drainVIP(.finishConnections)]] {
      host.handle(.reply(1, .draining(Term(1))), at: at(0))
      #expect(reports(&host) == expected)
    }
    host.complete(.finishConnections, at: at(0))
    #expect(reports(&host) == [.vipDrained])
  }

  @Test("an interrupted drain reports no completion", arguments: [VIPHostAction.release, .resume])
  func interruptedDrain(action: VIPHostAction) throws {
    var host = try holder(until: at(300))
    host.perform(.drain, at: at(0))
    host.complete(.endKeepAlive, at: at(0))
    host.handle(.reply(1, .draining(Term(1))), at: at(0))
    host.perform(action, at: at(0))
    host.complete(.finishConnections, at: at(0))
    #expect(!reports(&host).contains(.vipDrained))
  }

  @Test("without a fence, an unconfirmed release also waits for the address's lifetime")
  func unfencedRelease() throws {
    var host = try holder(until: at(300))
    let hardware = try #require(HardwareAddress("02:00:00:00:00:01"))
    let status = GuardedAddressStatus(tier: .lifetimeOnly("no nftables"), hardware: hardware)
    host.handle(.reply(1, .ready([status])), at: at(0))
    host.handle(.closed(1, reason: "killed"), at: at(10))
    host.perform(.release, at: at(10))
    host.tick(at: at(3599))
    #expect(host.isReleasing)
    host.tick(at: at(3600))
    #expect(!host.isReleasing)
  }

  @Test("a pause of kvnode itself is not taken for a hung guard", arguments: [true, false])
  func ownPause(hasAnswered: Bool) throws {
    var host = try holder(until: at(300))
    host.perform(.renew(Term(1), until: at(350)), at: at(50))
    host.tick(at: at(1000))
    if hasAnswered { host.handle(.reply(1, .renewed(Term(1), until: at(350))), at: at(1000)) }
    host.tick(at: at(2000))
    #expect(reports(&host).contains(.vip(.lost(Term(1), .guardGone))) != hasAnswered)
  }

  @Test("a hung guard loses the VIP, and the release waits for the last lease that it was sent")
  func hungGuard() throws {
    var host = try holder(until: at(300))
    host.perform(.renew(Term(1), until: at(350)), at: at(50))
    host.tick(at: host.nextDeadline)
    #expect(reports(&host).prefix(2) == [.servesVIP(false), .vip(.lost(Term(1), .guardGone))])
    host.perform(.release, at: at(349))
    #expect(host.isReleasing)
    host.tick(at: at(350))
    #expect(!host.isReleasing)
  }
}
