import BinaryCodec
import Determinism
import EntryFormat
import PeerProtocol
import RaftTypes
import Testing

@Suite("Peer frames")
struct PeerFrameTests {
  @Test("every kind of frame comes back as it was sent")
  func roundTrip() throws {
    var samples = RandomFrameGenerator(seed: 1)
    for _ in 0..<200 {
      let sent = samples.everyKind()
      #expect(try decoded(encoded(sent)[...]) == sent)
    }
  }

  @Test("an estimated size is never exceeded but by memberships")
  func estimate() {
    var samples = RandomFrameGenerator(seed: 2)
    for _ in 0..<200 {
      for kind in 0..<RandomFrameGenerator.messageKinds where kind != 9 {
        let frame = samples.envelope(kind)
        if case .raft(let envelope) = frame, case .append(let append) = envelope.message,
          append.entries.contains(where: \.carriesMembership)
        {
          continue
        }
        let size = encoded([frame]).count
        #expect(size <= frame.estimatedSize, "\(frame)")
        #expect(frame.estimatedSize - size <= 64, "\(frame)")
      }
      let call = PeerFrame.forward(samples.call())
      #expect(encoded([call]).count == call.estimatedSize)
    }
  }

  @Test(
    "snapshot chunks, probes and release notices stay off the message connection")
  func channels() {
    var samples = RandomFrameGenerator(seed: 3)
    for (kind, frame) in samples.everyKind().enumerated() {
      let isChunk = if case .chunkReply = frame { true } else { false }
      let isProbe = if case .probe(.reply) = frame { true } else { false }
      let isReleaseNotice = if case .addressReleased = frame { true } else { false }
      let usual: PeerChannelKind = isReleaseNotice ? .guarded : .messages
      #expect(frame.channel == (kind == 9 || isChunk || isProbe ? .snapshot : usual), "\(frame)")
    }
  }

  @Test("an empty append cannot overtake one with entries")
  func appendClasses() {
    let empty = Append(previous: .origin, entries: [], commit: .zero)
    let full = Append(
      previous: .origin,
      entries: [
        Entry(
          position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
          payload: .snapshotMark)
      ], commit: .zero)
    #expect(raft(.append(empty)).frameClass == .bulk)
    #expect(raft(.append(full)).frameClass == .bulk)
  }

  @Test("decoded entries share one buffer with the frame")
  func sharing() throws {
    let command = [UInt8](repeating: 7, count: 100_000)[...]
    let entries = (1...3).map {
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex($0)), logTime: .zero,
        payload: .command(command))
    }
    let append = Append(previous: .origin, entries: entries, commit: .zero)
    let back = try decoded(encoded([raft(.append(append))])[...])
    guard case .raft(let envelope) = back.first, case .append(let got) = envelope.message else {
      Issue.record("no append came back")
      return
    }
    var addresses: [UInt] = []
    for entry in got.entries {
      guard case .command(let bytes) = entry.payload else { continue }
      bytes.withUnsafeBytes { addresses.append(UInt(bitPattern: $0.baseAddress)) }
    }
    // The payloads are exactly one entry header apart, so they are slices of one buffer.
    let step = UInt(100_000 + EntryFormat.headerSize)
    #expect(addresses.count == 3)
    #expect(zip(addresses, addresses.dropFirst()).allSatisfy { $1 - $0 == step })
  }
}

/// An envelope from node 1 to node 2 in term 1.
func raft(_ message: Message) -> PeerFrame {
  .raft(Envelope(from: NodeID(1), to: NodeID(2), term: Term(1), message: message))
}

extension Entry {
  var carriesMembership: Bool {
    switch payload {
    case .genesis, .membership: true
    case .termStart, .command, .address, .snapshotMark, .level: false
    }
  }
}
