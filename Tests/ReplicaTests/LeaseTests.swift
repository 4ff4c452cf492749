import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import TestTraits
import Testing

@testable import Replica

@Suite("Leases in a cluster")
struct LeaseTests {
  private func raised() -> (Trio, leader: Int, followers: [Int]) {
    var (trio, leader, followers) = Trio.led()
    for number in 1...3 {
      for peer in 1...3 where peer != number {
        trio.step(number, .peerLevel(NodeID(UInt64(peer)), .newest))
      }
    }
    _ = trio.call(leader, .raiseLevel(to: nil))
    trio.pass(.milliseconds(50))
    return (trio, leader, followers)
  }

  private func command(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }

  /// A lease of so many milliseconds with the key `k`.
  private func grant(_ trio: inout Trio, _ node: Int, _ timeToLive: UInt64) throws -> LeaseID {
    let tag = trio.call(node, command(.lease(.grant(id: nil, timeToLive: timeToLive))))
    guard case .written(let result)? = trio.reply(node, tag)?.body,
      case .lease(let lease) = result.outcome
    else { throw ClientError(.internalError, "no lease", outcome: .unknown, retryable: false) }
    let put = Put(key: Bytes("k".utf8), value: [], lease: lease.id)
    let write = trio.call(node, command(.put(put)))
    #expect(trio.isWritten(node, write))
    return lease.id
  }

  private func hasKey(_ trio: Trio, _ node: Int) -> Bool {
    trio[node].replica.store.statistics.keys > 0
  }

  /// How long the key stays, looked at every 10 ms.
  private func life(_ trio: inout Trio, _ node: () -> Int) -> TimeSpan {
    let start = trio.now
    while hasKey(trio, node()), trio.now < start + .seconds(60) { trio.pass(.milliseconds(10)) }
    return trio.now.since(start)
  }

  @Test("a lease that nobody renews ends after its time, and a second later at most")
  func ends() throws {
    var (trio, leader, _) = raised()
    _ = try grant(&trio, leader, 2000)
    let life = life(&trio) { leader }
    #expect(life >= .milliseconds(2000) && life <= .milliseconds(3000), "\(life)")
    trio.pass(.milliseconds(50))
    for number in 1...3 { #expect(!hasKey(trio, number)) }
  }

  @Test(
    "wherever its end falls between two words about the clock, it is no 700 ms late", .optimized)
  func punctual() throws {
    var (trio, leader, _) = raised()
    for extra in 0..<20 as Range<UInt64> {
      let time = 1000 + extra * 37
      let lease = try grant(&trio, leader, time)
      trio.pass(.milliseconds(430))
      _ = trio.call(leader, command(.lease(.renew([lease]))))
      let life = life(&trio) { leader }
      #expect(life >= .milliseconds(time) && life <= .milliseconds(time + 700), "\(time): \(life)")
    }
  }

  @Test("thousands that are over together end within the second, too", .optimized)
  func many() throws {
    var (trio, leader, _) = raised()
    for _ in 0..<5000 {
      _ = trio.call(leader, command(.lease(.grant(id: nil, timeToLive: 2000))))
    }
    _ = try grant(&trio, leader, 2000)
    let life = life(&trio) { leader }
    #expect(life >= .milliseconds(2000) && life <= .milliseconds(3000), "\(life)")
    trio.pass(.milliseconds(100))
    #expect(trio[leader].replica.store.leaseClock == nil)
  }

  @Test("renewed, it lives its whole time from then on")
  func renewed() throws {
    var (trio, leader, followers) = raised()
    let lease = try grant(&trio, leader, 2000)
    for _ in 0..<5 {
      trio.pass(.milliseconds(1500))
      _ = trio.call(followers[0], command(.lease(.renew([lease]))))
      #expect(hasKey(trio, leader))
    }
    let life = life(&trio) { leader }
    #expect(life >= .milliseconds(2000) && life <= .milliseconds(3000), "\(life)")
  }

  @Test("a change of leaders ends no lease early, and does not begin it anew")
  func handedOn() throws {
    var (trio, leader, _) = raised()
    _ = try grant(&trio, leader, 4000)
    trio.pass(.milliseconds(2000))
    trio.kill(leader)
    let next = trio.elect()
    let begun = trio.now
    let life = life(&trio) { next }
    #expect(life <= .milliseconds(3500), "\(life) after \(begun)")
    #expect(life >= .milliseconds(1000), "\(life)")
  }

  @Test("a leader that was frozen hears renewals before it ends anything")
  func frozen() throws {
    var (trio, leader, _) = raised()
    let lease = try grant(&trio, leader, 2000)
    trio.pass(.milliseconds(1000))
    // All of them sleep: nobody else can take over, and the renewal waits in a socket.
    trio.now = trio.now + .seconds(30)
    let renewal = ClientCall(command(.lease(.renew([lease]))), timeoutMilliseconds: 5000)
    trio.step(leader, .timePassed, .call(renewal, tag: 999))
    trio.pass(.milliseconds(1000))
    #expect(trio[leader].replica.core.isLeader == false || hasKey(trio, leader))
  }

  @Test("its time stands still while full disks block renewals", arguments: [true, false])
  func fullDisks(isLeaderFull: Bool) throws {
    var (trio, leader, followers) = raised()
    _ = try grant(&trio, leader, 2000)
    let full = isLeaderFull ? [1, 2, 3] : followers
    for isFull in [true, false] {
      for number in followers + [leader] where full.contains(number) {
        trio[number].storage.isHeld = isFull
        trio.step(number, .diskFull(isFull))
      }
      trio.pass(isFull ? .seconds(4) : .milliseconds(100))
    }
    let life = life(&trio) { leader }
    #expect(life >= .milliseconds(1200) && life <= .milliseconds(3000), "\(life)")
  }

  @Test("the clock that counts is the leader's monotonic one: no date ends a lease")
  func dates() throws {
    var (trio, leader, _) = raised()
    _ = try grant(&trio, leader, 3000)
    trio.pass(.milliseconds(500))
    trio.step(leader, .timePassed)
    _ = trio[leader].replica.step(
      [.timePassed], at: trio.now, wallClock: LogTime(milliseconds: 9_000_000_000_000))
    trio.pass(.milliseconds(1000))
    #expect(hasKey(trio, leader))
  }
}
