import BinaryCodec
import NIOCore
import PeerProtocol
import Replica

/// A one-way peer connection that encodes, frames and decodes messages as a socket connection
/// would.
final class InMemoryPeerConnection {
  let peer: InMemoryNode
  private unowned let node: InMemoryNode
  private var outbox = Outbox()
  private var decoder = FrameDecoder(limit: Limits.frameBody)

  init(from node: InMemoryNode, to peer: InMemoryNode) {
    self.node = node
    self.peer = peer
  }

  func send(_ frame: PeerFrame) {
    let isAccepted = outbox.offer(frame)
    precondition(isAccepted, "InMemoryPeerConnection: \(node.id) has too much for \(peer.id)")
  }

  /// Delivers all queued frames as one write and one read. Returns false if there were none.
  func drain() throws -> Bool {
    guard !outbox.isEmpty else { return false }
    var writer = ByteWriter(capacity: 512 + outbox.queuedDataBytes)
    while let frame = outbox.next() { frame.write(to: &writer) }
    ByteBuffer(bytes: writer.bytes).withUnsafeReadableBytes { decoder.feed($0) }
    while let raw = try decoder.next() { peer.offer(.frame(try PeerFrame(raw), from: node.id)) }
    return true
  }
}
