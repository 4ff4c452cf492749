import Determinism
import Testing

@testable import LiveCluster

@Suite("The proxy's delay queue")
struct ProxyDelayQueueTests {
  private let millisecond: UInt64 = 1_000_000
  private var queue = ProxyDelayQueue(SeededRandom(seed: 1))

  @Test("without impairment, frames are forwarded immediately and in order")
  mutating func unimpaired() {
    queue.receive(PeerFrameFixtures.raft(1) + PeerFrameFixtures.raft(2), .none, at: 5)
    #expect(
      queue.release(.none, at: 5).bytes == PeerFrameFixtures.raft(1) + PeerFrameFixtures.raft(2))
    #expect(queue.effects == LinkImpairmentCounters())
  }

  @Test("half a frame waits for its other half")
  mutating func partialFrame() {
    let frame = PeerFrameFixtures.raft(7)
    queue.receive(frame[..<9], .none, at: 0)
    #expect(queue.release(.none, at: 0).bytes.isEmpty)
    queue.receive(frame[9...], .none, at: 1)
    #expect(queue.release(.none, at: 1).bytes == frame)
  }

  @Test("a cut holds frames, and the end of the connection, until it heals")
  mutating func cut() {
    let cut = LinkImpairment.with { $0.isCut = true }
    queue.receive(PeerFrameFixtures.raft(1), cut, at: 0)
    queue.finish(at: 1)
    #expect(queue.deadline(cut) == nil)
    #expect(queue.release(cut, at: 1_000 * millisecond) == ProxyDelayQueue.DeliverableOutput())
    let healed = queue.release(.none, at: 1_000 * millisecond)
    #expect(
      healed == ProxyDelayQueue.DeliverableOutput(bytes: PeerFrameFixtures.raft(1), isEOF: true))
    #expect(queue.effects.cut == 1)
  }

  @Test("a delayed frame leaves after its delay and not before")
  mutating func delay() {
    let slow = LinkImpairment.with { $0.delay = 40 }
    queue.receive(PeerFrameFixtures.raft(1), slow, at: 0)
    #expect(queue.deadline(slow) == 40 * millisecond)
    #expect(queue.release(slow, at: 40 * millisecond - 1).bytes.isEmpty)
    #expect(queue.release(slow, at: 40 * millisecond).bytes == PeerFrameFixtures.raft(1))
    #expect(queue.effects.delayed == 1)
  }

  @Test("jitter never lets a frame overtake another")
  mutating func order() {
    let jittery = LinkImpairment.with { $0.jitter = 50 }
    for payload in 0..<100 {
      queue.receive(PeerFrameFixtures.raft(UInt8(payload)), jittery, at: UInt64(payload))
    }
    let all = queue.release(jittery, at: 1_000 * millisecond).bytes
    #expect(all == (0..<100).flatMap { PeerFrameFixtures.raft(UInt8($0)) })
  }

  @Test("a bandwidth limit spaces frames by their size")
  mutating func bandwidth() {
    let throttled = LinkImpairment.with { $0.bytesPerSecond = 17_000 }
    queue.receive(PeerFrameFixtures.raft(1) + PeerFrameFixtures.raft(2), throttled, at: 0)
    #expect(queue.release(throttled, at: millisecond).bytes == PeerFrameFixtures.raft(1))
    #expect(queue.release(throttled, at: 2 * millisecond).bytes == PeerFrameFixtures.raft(2))
    #expect(queue.effects.throttled == 2)
  }

  @Test("the backlog is flushed when a bandwidth limit ends")
  mutating func bandwidthEnds() {
    let throttled = LinkImpairment.with { $0.bytesPerSecond = 1 }
    queue.receive(PeerFrameFixtures.raft(1) + PeerFrameFixtures.raft(2), throttled, at: 0)
    #expect(queue.release(throttled, at: millisecond).bytes.isEmpty && queue.deadline(.none) == 0)
    #expect(
      queue.release(.none, at: millisecond).bytes == PeerFrameFixtures.raft(1)
        + PeerFrameFixtures.raft(2))
  }

  @Test("a lost frame is delayed like a TCP retransmission, or breaks the connection")
  mutating func loss() {
    let lossy = LinkImpairment.with { $0.loss = 1000 }
    var late = 0
    var broken = 0
    for seed in 0..<200 {
      var queue = ProxyDelayQueue(SeededRandom(seed: UInt64(seed)))
      queue.receive(PeerFrameFixtures.raft(1), lossy, at: 0)
      #expect(queue.release(lossy, at: 199 * millisecond) == ProxyDelayQueue.DeliverableOutput())
      let release = queue.release(lossy, at: 200 * millisecond)
      if release.resetsConnection {
        broken += 1
      } else if release.bytes == PeerFrameFixtures.raft(1) {
        late += 1
      }
    }
    #expect(late + broken == 200)
    #expect(broken > 5 && broken < 60)
  }

  @Test("a Raft message is repeated whole; a handshake and a forwarded call never are")
  mutating func duplication() {
    let duplicating = LinkImpairment.with { $0.duplication = 1000 }
    let (hello, call) = (
      PeerFrameFixtures.hello(from: 2, inCluster: true), PeerFrameFixtures.frame(4, [1, 2, 3])
    )
    queue.receive(hello + PeerFrameFixtures.raft(1) + call, duplicating, at: 0)
    #expect(
      queue.release(duplicating, at: 0).bytes == hello + PeerFrameFixtures.raft(1)
        + PeerFrameFixtures.raft(1) + call)
    #expect(queue.effects.duplicated == 1)
  }

  @Test("Raft messages can be reordered, forwarded calls cannot")
  mutating func reordering() {
    let reordering = LinkImpairment.with { $0.reordering = 1000 }
    let call = PeerFrameFixtures.frame(4, [9])
    queue.receive(PeerFrameFixtures.raft(1) + call, reordering, at: 0)
    #expect(queue.release(reordering, at: 0).bytes == call)
    #expect(queue.release(reordering, at: 30 * millisecond).bytes == PeerFrameFixtures.raft(1))
    #expect(queue.effects.reordered == 1)
  }

  @Test("unframed bytes pass through unchanged")
  mutating func unframedBytes() {
    let noise = Array(repeating: UInt8(0xff), count: 64)
    queue.receive(noise, .none, at: 0)
    #expect(queue.release(.none, at: 0).bytes == noise)
  }

  @Test("the dialer is read from the hello, with and without a cluster", arguments: [false, true])
  func dialer(inCluster: Bool) {
    var splitter = FrameSplitter()
    let chunks = splitter.feed(PeerFrameFixtures.hello(from: 3, inCluster: inCluster))
    #expect(chunks.first.flatMap(FrameSplitter.dialer) == 3)
  }
}
