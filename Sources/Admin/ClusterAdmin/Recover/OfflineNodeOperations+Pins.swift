internal import AdminSupport
internal import ClientProtocol
internal import Determinism
internal import Epochs
internal import KeyValueClient
internal import KeyValueStore
internal import NetworkTypes
internal import RaftTypes

extension OfflineNodeOperations {
  /// Describes each pinned address whose holder gets a new host address. The old host may still
  /// hold that address afterwards.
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
      // Omit the error, whose advice is for disaster recovery. Peers can still repair this node.
    }
    return ["\(directory) cannot be read completely (see kvctl recover plan), and may have pins"]
  }
}
