internal import ClientProtocol
internal import RaftTypes

/// A node's recurring time to restart while the cluster has a quorum but cannot store the restart
/// lock, as with full disks. The members' slots follow each other by the leader's clock. A node may
/// begin only at the start of its own, so that the next one finds it stopped or back.
struct RestartSlot {
  private let position: Int
  private let count: Int
  /// The leader's clock, less this node's.
  private let offsetSeconds: Int

  /// Nil for a non-member.
  init?(of node: NodeID, in status: ClusterStatus) {
    let members = status.nodes.filter { $0.memberStatus != .nonMember }.sorted { $0.id < $1.id }
    guard let position = members.firstIndex(where: { $0.id == node }) else { return nil }
    func offset(of id: NodeID?) -> Int {
      Int(members.first { $0.id == id }?.details?.clockOffsetSeconds ?? 0)
    }
    (self.position, count) = (position, members.count)
    offsetSeconds = offset(of: status.leader) - offset(of: node)
  }

  /// - Parameter second: The Unix time on the node's machine.
  func isOpen(atSecond second: Int) -> Bool {
    let (slot, elapsed) = max(0, second + offsetSeconds)
      .quotientAndRemainder(dividingBy: Limits.restartSlotSeconds)
    return slot % count == position && elapsed < Limits.restartSlotOpenSeconds
  }
}
