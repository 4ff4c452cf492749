import BinaryCodec
import Determinism
import PeerProtocol
import RaftTypes
import Testing

/// A naive model of the outbox policy that recomputes all sizes on every call.
private struct ReferenceOutbox {
  var urgent: [PeerFrame] = []
  var heavy: [PeerFrame] = []

  mutating func offer(_ frame: PeerFrame) -> Bool {
    let waiting = heavy.filter { $0.frameClass == frame.frameClass }
    let bytes = waiting.reduce(frame.estimatedSize) { $0 + $1.estimatedSize }
    switch frame.frameClass {
    case .priority:
      urgent = (urgent + [frame]).suffix(Limits.priorityFrames)
      return true
    case .bulk:
      if bytes > Limits.bulkBytes { return false }
    case .call:
      if bytes > Limits.callBytes || waiting.count >= Limits.callFrames { return false }
    }
    heavy.append(frame)
    return true
  }

  mutating func next() -> PeerFrame? {
    if !urgent.isEmpty { return urgent.removeFirst() }
    return heavy.isEmpty ? nil : heavy.removeFirst()
  }
}

@Suite("Outbox")
struct OutboxTests {
  private static let large = [UInt8](repeating: 0, count: 5 << 20)[...]

  private func bulk(_ index: UInt64, _ bytes: Bytes = OutboxTests.large) -> PeerFrame {
    let position = LogPosition(term: Term(1), index: LogIndex(index + 1))
    let entry = Entry(position: position, logTime: .zero, payload: .command(bytes))
    return raft(
      .append(
        Append(
          previous: LogPosition(term: Term(1), index: LogIndex(index)), entries: [entry],
          commit: .zero)))
  }

  private func heartbeat(_ round: UInt64) -> PeerFrame {
    raft(.heartbeat(Heartbeat(round: round, commit: .zero)))
  }

  private func call(_ id: UInt64, _ bytes: Bytes = []) -> PeerFrame {
    .forward(PeerRPCMessage(id: id, bytes: bytes))
  }

  @Test("every offer and every frame agree with a plain model over random traffic")
  func matchesModel() {
    var random = SeededRandom(seed: 30)
    for _ in 0..<5 {
      var outbox = Outbox()
      var model = ReferenceOutbox()
      for step in 0..<3000 as Range<UInt64> {
        switch random.below(8) {
        case 0...3:
          let frame =
            switch random.below(4) {
            case 0: bulk(step, Self.large.prefix(Int(random.below(5 << 20))))
            case 1: call(step, Self.large.prefix(Int(random.below(5 << 20))))
            default: heartbeat(step)
            }
          #expect(outbox.offer(frame) == model.offer(frame))
        case 4 where random.chance(1, in: 100):
          #expect(outbox.drain() == model.heavy.filter { $0.frameClass == .call })
          model = ReferenceOutbox()
        default: #expect(outbox.next() == model.next())
        }
        #expect(outbox.count == model.urgent.count + model.heavy.count)
        #expect(outbox.queuedDataBytes == model.heavy.reduce(0) { $0 + $1.estimatedSize })
      }
    }
  }

  @Test("pitfall 39: a heartbeat overtakes everything that is bulk")
  func promptFirst() {
    var outbox = Outbox()
    for index in 0..<3 as Range<UInt64> { #expect(outbox.offer(bulk(index)) == true) }
    #expect(outbox.offer(heartbeat(1)) == true)
    #expect(outbox.next() == heartbeat(1))
    #expect(outbox.next() == bulk(0))
  }

  @Test("a full priority queue drops its oldest frame and counts it")
  func promptOverflow() {
    var outbox = Outbox()
    for round in 0...UInt64(Limits.priorityFrames) {
      #expect(outbox.offer(heartbeat(round)) == true)
    }
    #expect(outbox.count == Limits.priorityFrames)
    #expect(outbox.counters.droppedPriority == 1)
    #expect(outbox.next() == heartbeat(1))
  }

  @Test("bulk beyond its bytes is dropped newest first, counted, and takes no room from the rest")
  func bulkOverflow() {
    var outbox = Outbox()
    var taken = 0
    while outbox.offer(bulk(UInt64(taken))) { taken += 1 }
    #expect(taken == Limits.bulkBytes / bulk(0).estimatedSize)
    #expect(outbox.counters.droppedBulk == 1)
    #expect(outbox.offer(heartbeat(1)) == true)
    #expect(outbox.offer(call(1)) == true)
    #expect(outbox.queuedDataBytes <= Limits.bulkBytes + Limits.callBytes)
  }

  @Test("responses to forwarded requests have more room than requests, but none exceeds a frame")
  func responses() {
    var outbox = Outbox()
    let oversized = [UInt8](repeating: 0, count: Limits.frameBody + 1)[...]
    #expect(outbox.offer(.forwardReply(PeerRPCMessage(id: 0, bytes: oversized))) == false)
    var taken = 0
    for id in 1...60 as ClosedRange<UInt64>
    where outbox.offer(.forwardReply(PeerRPCMessage(id: id, bytes: Self.large))) { taken += 1 }
    #expect(taken == 51)
  }

  @Test("pitfall 60: a call is rejected when offered, or never dropped")
  func callsAreKept() {
    var outbox = Outbox()
    var taken: [UInt64] = []
    for id in 0..<UInt64(Limits.callFrames + 5) where outbox.offer(call(id)) { taken.append(id) }
    #expect(taken.count == Limits.callFrames)
    #expect(outbox.counters.rejectedCalls == 5)
    for round in 0..<5000 as Range<UInt64> { _ = outbox.offer(heartbeat(round)) }
    var sent: [UInt64] = []
    while let frame = outbox.next() {
      if case .forward(let call) = frame { sent.append(call.id) }
    }
    #expect(sent == taken)
  }

  @Test("the largest frame fits into an empty outbox")
  func largest() {
    var outbox = Outbox()
    #expect(outbox.offer(call(1, [UInt8](repeating: 0, count: Limits.frameBody - 8)[...])) == true)
    #expect(outbox.offer(call(2)) == false)
    #expect(outbox.next() != nil)
    #expect(outbox.offer(call(3, [UInt8](repeating: 0, count: Limits.frameBody - 7)[...])) == false)
  }

  @Test("pitfall 60: draining gives back the calls that had not left, in order")
  func drain() {
    var outbox = Outbox()
    for id in 0..<4 as Range<UInt64> {
      _ = outbox.offer(call(id))
      _ = outbox.offer(bulk(id, [1]))
      _ = outbox.offer(heartbeat(id))
    }
    for _ in 0..<5 { _ = outbox.next() }
    #expect(outbox.drain() == [call(1), call(2), call(3)])
    #expect(outbox.isEmpty)
    #expect(outbox.queuedDataBytes == 0)
  }
}
