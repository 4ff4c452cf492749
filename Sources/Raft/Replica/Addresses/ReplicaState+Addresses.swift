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
    // Use the recorded contact only if it was with the immediately preceding leader. Any leader
    // since then, including this node, may have had more recent evidence.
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

  /// The current time and the last log index before the current leader's term. Nil until a leader
  /// is known and the log has an entry of its term.
  var currentLeaderObservation: AddressClusterView.FirstLeader? {
    guard core.leader != nil, core.log.last.term == core.term, core.term > .zero else { return nil }
    let index = core.log.lastIndex(atMost: core.log.last.index, term: Term(core.term.number - 1))
    return AddressClusterView.FirstLeader(knownAt: now, precedingIndex: index)
  }

  /// Rejects removing a node that holds a pinned address, because only that node can confirm an
  /// unpin. Also rejects moving it or reusing its ID, which would let another host confirm instead.
  func pinRejection(of change: MembershipChange, by caller: Caller?) -> ClientError? {
    let nodes: [NodeID] =
      switch change {
      case .remove(let node): [node]
      case .add(let member), .addLearner(let member): [member.id]
      case .replace(let node, let member): [node, member.id]
      // An internal move only commits an address change made by `kvctl recover address`.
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
