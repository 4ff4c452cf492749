internal import BinaryCodec
package import Determinism
package import RaftTypes
package import WriteAheadLog

/// Decides when the initial members (a fixed list of nodes with empty disks) may bootstrap a
/// cluster (decision 66).
///
/// Each initial member repeatedly polls the others and chooses its next action from the responses
/// to a single poll. It polls again only after that action is durable. Every response is therefore
/// newer than the last bootstrap proposal that it accepted.
package struct ClusterBootstrapper: Sendable {
  /// Another node's response to a bootstrap poll.
  package enum PollResponse: Hashable, Sendable {
    case empty(ClusterBootstrapState)
    case member(of: ClusterID)
    /// The node may be running, but did not report whether it belongs to a cluster.
    case inconclusive
  }

  /// The next bootstrap action after a poll.
  package enum NextAction: Hashable, Sendable {
    /// Wait for these nodes, which have not responded, have not accepted the bootstrap proposal, or
    /// may already belong to a cluster.
    case wait(for: [NodeID])
    /// The addresses in the bootstrap proposal differ from the ones configured on this node.
    case mismatch
    /// The cluster already exists, so this node must join it through the leader instead of
    /// bootstrapping.
    case join(ClusterID)
    /// This node has backups of an earlier cluster. It refuses to bootstrap an empty cluster, which
    /// would hide the loss of the data.
    case needsRestore
    /// Create and persist a new bootstrap proposal with these voters.
    case propose(Membership)
    /// Accept and persist the first initial member's proposal.
    case commit(BootstrapProposal)
    /// Create the cluster on this node from the accepted proposal.
    case found(BootstrapProposal)
  }

  package let id: NodeID
  /// The initial members in ascending order of ID. The first one creates the bootstrap proposal.
  package let founders: [MemberEndpoints]
  /// Whether the cluster is to be bootstrapped from a backup rather than empty.
  private let restores: Bool
  package private(set) var state: ClusterBootstrapState

  /// Loads the bootstrap state from the data directory's `founding` file, or creates that file with
  /// the disk incarnation `newDisk`.
  package init(
    _ id: NodeID, among founders: [MemberEndpoints], restores: Bool, on files: some FileSystem,
    newDisk: DiskIncarnation
  ) throws(LogError) {
    (self.id, self.founders, self.restores) = (id, founders, restores)
    if let stored = try BootstrapStateFile.read(files).flatMap({
      try? ClusterBootstrapState(decoding: $0)
    }) {
      state = stored
    } else {
      state = ClusterBootstrapState(disk: newDisk)
      try BootstrapStateFile.write(state.encoded, to: files)
    }
  }

  /// Chooses the next bootstrap action after polling the other nodes.
  /// - Parameters:
  ///   - responses: The responses of the other initial members and replicas. Absent nodes are
  ///     omitted.
  ///   - hasBackups: Whether this node's backup directory may contain backups.
  package func action(
    after responses: SortedMap<NodeID, PollResponse>, hasBackups: Bool = false
  ) -> NextAction {
    var states = SortedMap([(id, state)])
    var inconclusive: [NodeID] = []
    for (node, response) in responses {
      switch response {
      case .member(let cluster):
        return proposal(of: cluster).map(NextAction.found) ?? .join(cluster)
      case .empty(let other): states[node] = other
      case .inconclusive: inconclusive.append(node)
      }
    }
    guard inconclusive.isEmpty else { return .wait(for: inconclusive) }
    let action = action(among: states)
    return hasBackups && startsEmptyCluster(action) ? .needsRestore : action
  }

  private func startsEmptyCluster(_ action: NextAction) -> Bool {
    switch action {
    case .propose: !restores
    case .commit(let proposal), .found(let proposal): proposal.command != nil
    case .wait, .mismatch, .join, .needsRestore: false
    }
  }

  /// Chooses the next bootstrap action when none of the responding nodes belongs to a cluster yet.
  private func action(among states: SortedMap<NodeID, ClusterBootstrapState>) -> NextAction {
    if let update = id == founders[0].id ? newProposalAction(for: states) : adoption(from: states) {
      return update
    }
    let missing = founders.map(\.id).filter { node in
      guard let proposal = state.commitment else { return states[node] == nil }
      return states[node]?.commitment != proposal
    }
    guard let proposal = state.commitment, missing.isEmpty,
      proposal.command != nil || id == founders[0].id
    else { return .wait(for: missing.isEmpty ? [founders[0].id] : missing) }
    return .found(proposal)
  }

  /// Returns an action that creates a bootstrap proposal if no up-to-date proposal exists.
  /// Replacing a member's disk, for example, makes a proposal outdated. Returns nil until all
  /// initial members have responded.
  private func newProposalAction(for states: SortedMap<NodeID, ClusterBootstrapState>)
    -> NextAction?
  {
    let voters = founders.compactMap { endpoints in
      states[endpoints.id].map {
        Member(
          id: endpoints.id, incarnation: $0.disk, peerAddress: endpoints.peerAddress,
          clientAddress: endpoints.clientAddress)
      }
    }
    guard voters.count == founders.count else { return nil }
    let membership = Membership(voters: voters)
    let isCurrent = state.commitment.map {
      $0.membership == membership && ($0.command == nil) == restores
    }
    return isCurrent == true ? nil : .propose(membership)
  }

  private func adoption(from states: SortedMap<NodeID, ClusterBootstrapState>) -> NextAction? {
    guard let offer = states[founders[0].id]?.commitment, offer != state.commitment else {
      return nil
    }
    guard offer.membership.members.values.map(\.place) == founders else { return .mismatch }
    return offer.membership.members[id]?.incarnation == state.disk ? .commit(offer) : nil
  }

  /// Returns the bootstrap proposal for `cluster` that this node accepted earlier, if any.
  /// Proposals to restore a backup are excluded.
  package func proposal(of cluster: ClusterID) -> BootstrapProposal? {
    state.commitments.first { $0.cluster == cluster && $0.command != nil }
  }

  /// Accepts a bootstrap proposal and persists that decision before returning.
  package mutating func commit(
    to proposal: BootstrapProposal, on files: some FileSystem
  ) throws(LogError) {
    state.commit(to: proposal)
    try BootstrapStateFile.write(state.encoded, to: files)
  }

  /// Creates the cluster on this node by formatting the data directory with the proposal's initial
  /// log entries.
  package func found<Files: FileSystem>(
    _ proposal: BootstrapProposal, on files: Files, _ options: LogOptions = LogOptions()
  ) throws(LogError) {
    try WriteAheadLog.format(
      files, DiskIdentity(cluster: proposal.cluster, node: id, incarnation: state.disk),
      genesis: proposal.genesis, level: proposal.level, command: proposal.command, options)
  }
}
