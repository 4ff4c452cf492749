package import Determinism
package import RaftTypes

/// The way a node crashes.
package enum CrashKind: Hashable, Sendable {
  /// Only the process dies (SIGKILL). The kernel keeps all writes, synced or not.
  case process
  /// The machine loses power. Each unsynced sector may be intact, missing or torn.
  case power
}

/// One direction of the network link between two nodes.
package struct NetworkPath: Hashable, Sendable {
  package let from: NodeID
  package let to: NodeID

  package init(from: NodeID, to: NodeID) {
    self.from = from
    self.to = to
  }
}

/// The way a disk sector is corrupted.
package enum SectorCorruption: Hashable, Sendable {
  /// Some bits have flipped.
  case rot
  /// The sector holds data that was meant for another sector.
  case misdirected
  /// The sector holds its previous contents, because the write was lost.
  case stale
  /// Reading the sector fails.
  case unreadable
}

/// A kind of membership change. The simulator chooses the affected node from the current
/// membership.
package enum MembershipChangeKind: CaseIterable, Hashable, Sendable {
  case addVoter, addLearner, promote, demote, remove, replace, move
}

/// An injected failure or disruptive operator action.
package enum Fault: Hashable, Sendable {
  /// The node crashes and restarts after `downFor`.
  case crash(NodeID, CrashKind, downFor: TimeSpan)
  /// The process is suspended as if by SIGSTOP. Its sockets stay open.
  case pause(NodeID, TimeSpan)
  /// The node shuts down gracefully, transferring leadership, and restarts after `downFor`.
  case restart(NodeID, downFor: TimeSpan)
  /// A partition: these paths drop all traffic until the network is healed.
  case cut([NetworkPath])
  /// Ends all partitions.
  case heal
  /// Traffic on the path is held for the given duration, then delivered in one burst.
  case clog(NetworkPath, TimeSpan)
  /// Both connections between two running nodes are reset.
  case reset(NodeID, NodeID)
  /// Corrupts disk sectors, chosen so that an intact copy of the data remains elsewhere.
  case decay(NodeID, SectorCorruption)
  /// The next write to the disk fails, once.
  case failWrite(NodeID)
  /// The next sync fails, once.
  case failSync(NodeID)
  /// For the given duration, syncs report success without persisting anything.
  case lie(NodeID, TimeSpan)
  /// Delays the next storage operation by the given duration.
  case stallDisk(NodeID, TimeSpan)
  /// The disk has no free space for the given duration.
  case fillDisk(NodeID, TimeSpan)
  /// The process is at its memory limit for the given duration.
  case shortMemory(NodeID, TimeSpan)
  /// The node's wall clock jumps forward or backward. Nodes use the wall clock only to timestamp
  /// log entries.
  case jumpWallClock(NodeID, milliseconds: Int64)
  /// An operator requests a leadership transfer from this node.
  case transfer(NodeID)
  /// An operator requests a leadership transfer from this node, and the node's process is suspended
  /// while the transfer is in progress.
  case freezeInTransfer(NodeID, after: TimeSpan, TimeSpan)
  /// An operator requests a snapshot on this node.
  case snapshot(NodeID)
  /// An operator changes the cluster membership.
  case churn(MembershipChangeKind)
  /// An operator stops the node, restores an older copy of its data directory and restarts it.
  case putBack(NodeID)
}
