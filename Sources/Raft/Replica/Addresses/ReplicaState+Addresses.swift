internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

extension ReplicaState {
  /// The leader's view of the cluster, for the address scheduler.
  var addressClusterView: AddressClusterView {
    var view = AddressClusterView(leader: settings.id, members: core.membership?.members.keys ?? [])
    view.level = store.level
    view.drained = store.services.drained
    view.spareVoters = UInt64(core.spareVoters)
    view.essential = view.spareVoters == 0 ? core.votersInStep : []
    guard case .leader(let leadership) = core.role else { return view }
    view.responsive = view.members.filter { member in
      guard let contact = leadership.progress[member]?.contact else { return member == settings.id }
      return now < contact + settings.consensus.electionMost
    }
    for (peer, progress) in leadership.progress where peer != settings.id {
      view.replicated[peer] = progress.match
    }
    // A leader in between, including this node, may have had later evidence.
    if leaderContact?.term == core.log.term(at: LogIndex(leadership.termStart.number - 1)) {
      view.previousLeader = leaderContact
    }
    return view
  }
}

extension ReplicaSettings {
  var addressTiming: ServiceAddressTiming {
    ServiceAddressTiming(maxElectionTimeout: consensus.electionMost, heartbeat: consensus.heartbeat)
  }
}
