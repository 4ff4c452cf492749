internal import BinaryCodec
package import Determinism
package import RaftTypes
package import WriteAheadLog

/// Decides when a fixed list of nodes with empty disks (the founders) may bootstrap a cluster
/// (decision 66).
///
/// Each founder polls the others and acts on the responses of one poll. A poll begins only after
/// the previous action is durable, so no response predates the founder's own commitment.
package struct ClusterFounder: Sendable {
  /// Another node's response to a bootstrap poll.
  package enum Response: Hashable, Sendable {
    case empty(FoundingState)
    case member(of: ClusterID)
    /// The node may be running, but did not report whether it belongs to a cluster.
    case inconclusive
  }

  /// The next bootstrap action after a poll.
  package enum Action: Hashable, Sendable {
    /// These founders have not responded or not committed, or these replicas may be members.
    case wait(for: [NodeID])
    /// The first founder's proposal names other addresses than this founder is configured with.
    case mismatch
    /// A cluster exists; only its leader can admit this disk.
    case join(ClusterID)
    /// This founder has backups of an earlier cluster, which an empty one would seem to replace.
    case needsRestore
    /// Commit to a new proposal with these voters.
    case propose(Membership)
    case commit(FoundingProposal)
    case found(FoundingProposal)
  }

  package let id: NodeID
  /// Ascending by ID. The first one proposes.
  package let founders: [MemberEndpoints]
  /// Whether this founder's proposals are for a restore.
  private let restores: Bool
  package private(set) var state: FoundingState

  /// Continues from the directory's `founding` file, or writes one for the disk `newDisk`.
  package init(
    _ id: NodeID, among founders: [MemberEndpoints], restores: Bool, on files: some FileSystem,
    newDisk: DiskIncarnation
  ) throws(LogError) {
    (self.id, self.founders, self.restores) = (id, founders, restores)
    if let stored = try FoundingFile.read(files).flatMap({ try? FoundingState(decoding: $0) }) {
      state = stored
    } else {
      state = FoundingState(disk: newDisk)
      try FoundingFile.write(state.encoded, to: files)
    }
  }

  /// - Parameters:
  ///   - responses: The responses of other founders and replicas. Absent nodes are omitted.
  ///   - hasBackups: Whether this founder's backup directory may contain backups.
  package func action(
    after responses: SortedMap<NodeID, Response>, hasBackups: Bool = false
  ) -> Action {
    var states = SortedMap([(id, state)])
    var inconclusive: [NodeID] = []
    for (node, response) in responses {
      switch response {
      case .member(let cluster): return proposal(of: cluster).map(Action.found) ?? .join(cluster)
      case .empty(let other): states[node] = other
      case .inconclusive: inconclusive.append(node)
      }
    }
    guard inconclusive.isEmpty else { return .wait(for: inconclusive) }
    let action = action(among: states)
    return hasBackups && startsEmptyCluster(action) ? .needsRestore : action
  }

  private func startsEmptyCluster(_ action: Action) -> Bool {
    switch action {
    case .propose: !restores
    case .commit(let proposal), .found(let proposal): proposal.command != nil
    case .wait, .mismatch, .join, .needsRestore: false
    }
  }

  /// The action while no replica that responds is a member of a cluster.
  private func action(among states: SortedMap<NodeID, FoundingState>) -> Action {
    if let update = id == founders[0].id ? revision(for: states) : adoption(from: states) {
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

  /// A new proposal, if there is none or it names a disk that is gone.
  private func revision(for states: SortedMap<NodeID, FoundingState>) -> Action? {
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

  private func adoption(from states: SortedMap<NodeID, FoundingState>) -> Action? {
    guard let offer = states[founders[0].id]?.commitment, offer != state.commitment else {
      return nil
    }
    guard offer.membership.members.values.map(\.place) == founders else { return .mismatch }
    return offer.membership.members[id]?.incarnation == state.disk ? .commit(offer) : nil
  }

  /// The proposal that this founder committed to, if another has founded `cluster` from it.
  package func proposal(of cluster: ClusterID) -> FoundingProposal? {
    state.commitments.first { $0.cluster == cluster && $0.command != nil }
  }

  /// Commits to `proposal` and persists the commitment before returning.
  package mutating func commit(
    to proposal: FoundingProposal, on files: some FileSystem
  ) throws(LogError) {
    state.commit(to: proposal)
    try FoundingFile.write(state.encoded, to: files)
  }

  /// Formats the directory with the proposal's first entries.
  package func found<Files: FileSystem>(
    _ proposal: FoundingProposal, on files: Files, _ options: LogOptions = LogOptions()
  ) throws(LogError) {
    try WriteAheadLog.format(
      files, DiskIdentity(cluster: proposal.cluster, node: id, incarnation: state.disk),
      genesis: proposal.genesis, level: proposal.level, command: proposal.command, options)
  }
}
