internal import PeerProtocol
internal import RaftTypes

/// Identifies a connection by peer and channel.
struct PeerConnectionKey: Comparable, Hashable {
  let peer: NodeID
  let channel: PeerChannelKind

  static func < (a: PeerConnectionKey, b: PeerConnectionKey) -> Bool {
    a.peer != b.peer ? a.peer < b.peer : a.channel.rawValue < b.channel.rawValue
  }
}
