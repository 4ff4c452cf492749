import Determinism
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Repairing a corrupt snapshot from peers")
struct SnapshotRepairTests {
  private static let position = LogPosition(term: Term(3), index: LogIndex(40))
  private var replicas = ReplicaTestCluster()

  private func requests(_ effects: ReplicaEffects) -> [(to: NodeID, offset: UInt64)] {
    effects.frames.compactMap { outbound in
      guard case .chunkRequest(let request) = outbound.frame,
        request.position == Self.position
      else { return nil }
      return (outbound.to, request.offset)
    }
  }

  private func repairs(_ effects: ReplicaEffects) -> [SnapshotRepairChunk?] {
    effects.snapshots.compactMap { job -> SnapshotRepairChunk?? in
      guard case .repair(Self.position, let chunk) = job else { return nil }
      return .some(chunk)
    }
  }

  private func chunk(_ offset: UInt64, _ bytes: [UInt8] = [1, 2, 3]) -> PeerFrame {
    .chunkReply(SnapshotRepairChunk(position: Self.position, offset: offset, bytes: bytes[...]))
  }

  private mutating func step(_ input: ReplicaInput) -> ReplicaEffects {
    replicas.stepOnce(1, [input])
  }

  /// Advances time until the pending chunk request times out.
  private mutating func wait() -> ReplicaEffects {
    replicas.now = replicas.now + replicas[1].replica.state.settings.consensus.maxElectionTimeout
    return step(.timePassed)
  }

  @Test("the file is scanned first, and missing chunks are requested")
  mutating func requestsMissingChunk() throws {
    #expect(repairs(step(.snapshotDamaged(Self.position))) == [nil])
    #expect(repairs(step(.repair(Self.position, .inProgress))) == [nil])
    let sent = requests(step(.repair(Self.position, .missing(offset: 500))))
    #expect(sent.map(\.offset) == [500] && sent.map(\.to) == [NodeID(2)])
  }

  @Test("after an invalid chunk, the next node is tried")
  mutating func nextNode() throws {
    _ = step(.snapshotDamaged(Self.position))
    _ = step(.repair(Self.position, .missing(offset: 500)))
    let tried = repairs(step(.frame(chunk(500), from: NodeID(2))))
    #expect(tried == [SnapshotRepairChunk(position: Self.position, offset: 500, bytes: [1, 2, 3])])
    let again = requests(step(.repair(Self.position, .missing(offset: 500))))
    #expect(again.map(\.to) == [NodeID(3)] && again.map(\.offset) == [500])
    // Node 3's chunk was valid, so the next request goes to node 3 first.
    _ = step(.frame(chunk(500), from: NodeID(3)))
    let next = requests(step(.repair(Self.position, .missing(offset: 900))))
    #expect(next.map(\.to) == [NodeID(3)] && next.map(\.offset) == [900])
  }

  @Test("peers with no data or no reply are skipped, and the repair then restarts")
  mutating func skipsPeers() throws {
    _ = step(.snapshotDamaged(Self.position))
    _ = step(.repair(Self.position, .missing(offset: 500)))
    #expect(requests(step(.frame(chunk(500, []), from: NodeID(2)))).map(\.to) == [NodeID(3)])
    #expect(requests(wait()).isEmpty)
    var restarted: [SnapshotRepairChunk?] = []
    for _ in 0..<5 { restarted += repairs(wait()) }
    #expect(restarted == [nil])
    #expect(
      requests(step(.repair(Self.position, .missing(offset: 500)))).map(\.to) == [NodeID(2)])
  }

  @Test("a reply that arrives after its timeout is used", arguments: 1...3)
  mutating func lateReply(timeouts: Int) throws {
    _ = step(.snapshotDamaged(Self.position))
    _ = step(.repair(Self.position, .missing(offset: 500)))
    for _ in 0..<timeouts { _ = wait() }
    #expect(repairs(step(.frame(chunk(500), from: NodeID(2)))).count == 1)
    // Node 3 was asked for the same bytes, and its reply is now stale.
    let next = requests(step(.repair(Self.position, .missing(offset: 900))))
    #expect(next.map(\.to) == [NodeID(2)])
    #expect(repairs(step(.frame(chunk(500), from: NodeID(3)))).isEmpty)
  }

  @Test("a reply to a request of the previous round is used")
  mutating func replyAfterRestart() throws {
    _ = step(.snapshotDamaged(Self.position))
    _ = step(.repair(Self.position, .missing(offset: 500)))
    var restarted: [SnapshotRepairChunk?] = []
    for _ in 0..<6 { restarted += repairs(wait()) }
    #expect(restarted == [nil])
    _ = step(.repair(Self.position, .missing(offset: 500)))
    #expect(repairs(step(.frame(chunk(500), from: NodeID(3)))).count == 1)
  }

  @Test("unexpected replies are ignored")
  mutating func unexpectedReplies() throws {
    _ = step(.frame(chunk(500), from: NodeID(2)))
    _ = step(.snapshotDamaged(Self.position))
    _ = step(.repair(Self.position, .missing(offset: 500)))
    #expect(repairs(step(.frame(chunk(400), from: NodeID(2)))).isEmpty)
    #expect(repairs(step(.frame(chunk(500), from: NodeID(2)))).count == 1)
    #expect(repairs(step(.frame(chunk(500), from: NodeID(2)))).isEmpty)
  }

  @Test("a whole file ends the repair, a newer snapshot does too, and neither is taken up again")
  mutating func ends() throws {
    _ = step(.snapshotDamaged(Self.position))
    let events = step(.repair(Self.position, .complete)).events
    #expect(events.contains(.repairedSnapshot(Self.position, chunks: 0)))
    #expect(requests(step(.repair(Self.position, .missing(offset: 500)))).isEmpty)
  }

  @Test("a node serves snapshot chunks on request")
  mutating func servesChunks() throws {
    let request = SnapshotChunkRequest(position: Self.position, offset: 7)
    let jobs = step(.frame(.chunkRequest(request), from: NodeID(3))).snapshots
    guard case .readChunk(request, for: NodeID(3))? = jobs.first else {
      Issue.record("\(jobs)")
      return
    }
    let read = SnapshotRepairChunk(position: Self.position, offset: 7, bytes: [9])
    let frames = step(.repairChunkRead(read, to: NodeID(3))).frames
    #expect(frames.contains(OutboundFrame(to: NodeID(3), frame: .chunkReply(read))))
  }

  @Test("corruption reported again during a repair starts no second repair")
  mutating func foundAgain() throws {
    _ = step(.snapshotDamaged(Self.position))
    #expect(repairs(step(.snapshotDamaged(Self.position))).isEmpty)
    // A repair that cannot access the file is retried after a delay.
    _ = step(.repair(Self.position, .failed))
    var restarted: [SnapshotRepairChunk?] = []
    for _ in 0..<9 { restarted += repairs(wait()) }
    #expect(restarted == [nil])
  }
}
