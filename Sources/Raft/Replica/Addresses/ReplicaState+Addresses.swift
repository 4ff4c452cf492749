internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes

extension ReplicaState {
  /// The leader's view of the cluster, for the address scheduler.
  var addressClusterView: AddressClusterView {
    var view = AddressClusterView(leader: settings.id, members: core.membership?.members.keys ?? [])
    view.level = store.level
    view.drained = store.services.drained
    view.avoided = core.avoided
    view.spareVoters = UInt64(core.spareVoters)
    view.essential = view.spareVoters == 0 ? core.votersInStep : []
    guard case .leader(let leadership) = core.role else { return view }
    view.responsive = view.members.filter { member in
      guard let contact = leadership.progress[member]?.contact else { return member == settings.id }
      return now < contact + settings.consensus.maxElectionTimeout
    }
    // A leader in between, including this node, may have had later evidence.
    if leaderContact?.term == precedingTerm { view.previousLeader = leaderContact }
    view.leaderlessSince = leaderLoss.time(before: core.term)
    return view
  }

  /// On a leader, the term of the last entry that an earlier leader wrote.
  var precedingTerm: Term? {
    guard case .leader(let leadership) = core.role else { return nil }
    return core.log.term(at: LogIndex(leadership.termStart.number - 1))
  }

  mutating func recordLeaderContact(ofVoter vote: VoteReply) {
    guard vote.hasKnownLeader, vote.candidacy == core.term, core.leader == nil else { return }
    leaderLoss.add(vote, at: now)
  }

  mutating func recordLeaderContact(in term: Term, at time: Instant) {
    leaderLoss.recordContact(in: term, at: time, window: settings.consensus.maxElectionTimeout * 3)
  }

  /// Nil until the log has an entry of a known leader's term.
  var currentLeaderAsFirst: AddressClusterView.FirstLeader? {
    guard core.leader != nil, core.log.last.term == core.term, core.term > .zero else { return nil }
    let index = core.log.lastIndex(atMost: core.log.last.index, term: Term(core.term.number - 1))
    return AddressClusterView.FirstLeader(knownAt: now, precedingIndex: index)
  }

  /// Rejects the removal of a node that has a pin, which could then no longer confirm its end. Also
  /// rejects its move or the reuse of its ID, because another host would confirm in its place.
  func pinRejection(of change: MembershipChange, by caller: Caller?) -> ClientError? {
    let nodes: [NodeID] =
      switch change {
      case .remove(let node): [node]
      case .add(let member), .addLearner(let member): [member.id]
      case .replace(let node, let member): [node, member.id]
      // The cluster's own move only records one that `recover address` has already made.
      case .move(let moves): caller == .cluster ? [] : moves.map(\.id)
      case .promote, .demote: []
      }
    for (address, entry) in store.services.entries {
      guard let hold = entry.hold, let pin = hold.pin, !pin.isRestored, nodes.contains(hold.node)
      else { continue }
      return .badRequest(
        "\(address) is pinned to node \(hold.node.number); run `kvctl address unpin \(address)` "
          + "first, with `--host-is-off \(hold.node.number)` if that node's host is off")
    }
    return nil
  }
}

extension ReplicaSettings {
  var addressTiming: ServiceAddressTiming {
    ServiceAddressTiming(
      maxElectionTimeout: consensus.maxElectionTimeout, heartbeat: consensus.heartbeat)
  }
}
