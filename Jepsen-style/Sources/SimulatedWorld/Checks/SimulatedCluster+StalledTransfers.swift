internal import Determinism
internal import RaftCore
internal import RaftTypes
internal import Replica

/// The leadership transfers of a process since `MaintenanceChecker` asked it to stop.
struct ShutdownTransfers {
  /// The target of the transfer in progress.
  var target: NodeID?
  /// The targets whose disk was still stalled when their transfer ended.
  var stalledTargets: Set<NodeID> = []
}

extension SimulatedCluster {
  func recordShutdownTransfers(_ node: SimulatedNode, _ process: NodeProcess) {
    guard var transfers = process.shutdownTransfers else { return }
    let isTransferring = process.view.isLeader && !process.replica.state.core.takesProposals
    if isTransferring, transfers.target == nil, let target = process.replica.state.core.successor {
      transfers.target = target
      note("\(node.id)", "transfers to \(target)")
    } else if !isTransferring, let target = transfers.target.take() {
      if self.node(target).syncStallEnd ?? now > now { transfers.stalledTargets.insert(target) }
      note("\(node.id)", "ends its transfer to \(target)")
    }
    process.shutdownTransfers = transfers
  }
}
