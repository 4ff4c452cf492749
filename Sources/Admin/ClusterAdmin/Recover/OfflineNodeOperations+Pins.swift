internal import AdminSupport
internal import ClientProtocol
internal import Determinism
internal import Epochs
internal import KeyValueClient
internal import KeyValueStore
internal import NetworkTypes
internal import RaftTypes

extension OfflineNodeOperations {
  /// Describes each pin whose holder gets another host address, and so may leave the pin behind.
  static func pinsAtRisk(in directory: String, movingTo list: MemberList) -> [String] {
    do throws(CommandFailure) {
      let plan = try RecoveryPlan([SurvivingReplica(reading: directory)])
      if plan.firstLost == nil {
        return try RecoveredStoreState(plan).store.services.entries.compactMap { address, entry in
          guard let hold = entry.hold, hold.pin != nil,
            let new = list.members.first(where: { $0.id == hold.node.number })?.peer.host,
            plan.membership.members[hold.node].flatMap({ Endpoint($0.peerAddress) })?.host != new
          else { return nil }
          return "\(address) is pinned to node \(hold.node.number), which moves to \(new)"
        }
      }
    } catch {
      // The error's advice is about a recovery. Here, the node's peers can still repair it.
    }
    return ["\(directory) cannot be read completely (see kvctl recover plan), and may have pins"]
  }
}
