internal import Determinism
internal import NetworkTypes
internal import PeerProtocol

/// A sorted set of connections, bounded by `Limits.maxTrackedFlows`.
struct TCPFlowSet: Sendable {
  private var members = SortedMap<Flow, Void>()

  var all: [Flow] { members.keys }
  var count: Int { members.count }

  /// - Returns: False if the flow is already present or the set is full.
  @discardableResult
  mutating func insert(_ flow: Flow) -> Bool {
    guard count < PeerProtocol.Limits.maxTrackedFlows, members[flow] == nil else { return false }
    members[flow] = ()
    return true
  }

  /// - Returns: False if the flow was not present.
  @discardableResult
  mutating func remove(_ flow: Flow) -> Bool { members.remove(flow) != nil }
}
