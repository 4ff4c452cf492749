internal import BinaryCodec
internal import Determinism
internal import PeerProtocol
internal import RaftTypes

/// Chooses the peer from which to request the missing bytes of a corrupt snapshot file.
///
/// Repair needs no leader. Received bytes must match the file's own checksums, so nodes with
/// corruption at different offsets can safely repair each other. If no peer has a chunk, the repair
/// backs off and retries, because a peer may start up or repair its own file in the meantime.
struct SnapshotRepairState: Sendable {
  enum Stage: Hashable, Sendable {
    /// The snapshot thread is verifying the file or a received chunk.
    case verifying
    /// Waiting for this peer to send the bytes at `offset`.
    case requesting(NodeID, offset: UInt64, until: Instant)
    /// No peer had the bytes. All peers are tried again at `until`.
    case backingOff(offset: UInt64, until: Instant)
  }

  let position: LogPosition
  private let timeout: TimeSpan
  private(set) var stage = Stage.verifying
  /// The number of replacement chunks from peers that this repair has tried.
  private(set) var chunks: UInt64 = 0
  /// The peer to try first: the last one that supplied a valid chunk.
  private var preferred: NodeID?
  /// The peer that supplied the last chunk.
  private var lastSource: NodeID?
  /// The peers already queried for the current offset.
  private var queriedPeers: [NodeID] = []
  private var missing: UInt64?

  /// - Parameter timeout: How long to wait for a peer's reply.
  init(_ position: LogPosition, timeout: TimeSpan) {
    self.position = position
    self.timeout = timeout
  }

  /// When the current request or backoff times out.
  var deadline: Instant {
    switch stage {
    case .verifying: .distantFuture
    case .requesting(_, _, let until), .backingOff(_, let until): until
    }
  }

  /// Records that the first corrupt data is at `offset`, and picks a peer to request it from.
  mutating func recordMissing(_ offset: UInt64, among peers: [NodeID], at now: Instant) {
    if missing != offset {
      preferred = lastSource
      missing = offset
      queriedPeers = []
    }
    tryNextPeer(among: peers, at: now)
  }

  /// Handles a peer's reply. A reply after its timeout counts too; otherwise the repair would never
  /// end while all peers are slow.
  /// - Returns: Whether the chunk is the requested one and is not empty.
  mutating func accept(_ chunk: SnapshotRepairChunk, by peer: NodeID) -> Bool {
    guard stage != .verifying, chunk.position == position,
      chunk.offset == missing, !chunk.bytes.isEmpty
    else { return false }
    lastSource = peer
    chunks += 1
    stage = .verifying
    return true
  }

  /// Whether the queried peer replied that it does not have the bytes.
  func isEmptyReply(_ chunk: SnapshotRepairChunk, by peer: NodeID) -> Bool {
    guard case .requesting(peer, chunk.offset, _) = stage else { return false }
    return chunk.position == position && chunk.bytes.isEmpty
  }

  /// Resumes verification after a backoff, and allows all peers to be queried again.
  mutating func restart() {
    stage = .verifying
    queriedPeers = []
  }

  /// Pauses the repair after a file error.
  mutating func backOff(at now: Instant) {
    stage = .backingOff(offset: missing ?? 0, until: now + timeout * 8)
  }

  /// Selects the next peer that has not been queried for the missing bytes, or backs off if all
  /// have been.
  mutating func tryNextPeer(among peers: [NodeID], at now: Instant) {
    let offset = missing ?? 0
    let remaining = peers.filter { !queriedPeers.contains($0) }
    guard let peer = remaining.first(where: { $0 == preferred }) ?? remaining.first else {
      stage = .backingOff(offset: offset, until: now + timeout * 4)
      return
    }
    queriedPeers.append(peer)
    stage = .requesting(peer, offset: offset, until: now + timeout)
  }
}
