/// Everything that a check of the simulator accepts, skips or waits out instead of reporting it.
///
/// A ceiling limits the runs in which an exemption applies at all, because its applications within
/// one run are not independent.
package enum SimulatorExemption: String, Exemption {
  // Two holders of an address or a unit.
  case overlapUnderClockDrift, overlapWithoutGuard, overlapDuringRuleRepair, overlapByUnknownFlows
  case unitOverlapUnderClockDrift, unitBeforeFirstTakeover, unitOnRemovedMember, unkillableUnit
  case killDelayedBySystemd

  // Status and liveness of addresses.
  case containersFencedWithoutGuard, standbyGuardRanBriefly, backendChecksAfterOverlap
  case modeChangeUnconfirmed
  case onlyWitnessSurvives, assignmentsExpireBesideWitness, witnessLeadsBesideDegradedNodes
  case firstTakeoverAwaitsDeadNode, pinnedHostDeclaredOff, forcedPinSuperseded, noStandbyNamed
  case loneSurvivorIsCorrupt, standbyBackoffAwaited

  // Quorums that cannot work.
  case quorumCannotElect, quorumLostToReconfiguration, quorumLostToPromotion, quorumLostMembership
  case electionBlockedByDiskFaults, leaderLostWithoutElections, healthyNodesLostMajority
  case healthyNodeIsCorrupt, foundersLostMajority

  // Extended deadlines.
  case degradedSyncAwaited, repairAwaited
  case stuckDrainAwaited, finalReadRepeated, plannedWorkRepeated
  case stalledVoteAwaited, secondSplitVote

  // Checks that were skipped or abandoned.
  case membershipIsChanging, statusUnanswered, leaderChangedDuringCheck, noLeaderAtStartOfCheck
  case voterIsUnusable, vipUnsettledBeforePlannedWork, noFitSuccessor, leaderReturnsAfterHandover
  case laggingVoterPreventsDemotion, addressScenarioUnderClockDrift
  case writeServedByAnotherNode, diskSpaceReturnedBeforeFailures

  // Responses to clients.
  case laggingReaderStops, outcomeHiddenBySnapshot, previousValuesCompacted
  case observerSkipsAfterOutage, leaseGrantedAgain, putAcceptedBelowMemoryLimit, retryAtFullLeader

  // Numbers that are issued twice.
  case undetectedRollback, termRepeatedAfterRollback, tokenIsLogIndex, tokenUnderWrongClock

  // Files beside the log.
  case idleEndNotRecorded, backupsOfLaterEpoch, recoveredEntriesRestored

  // Raft's rules.
  case leaderContactUnderClockDrift, confirmedByFormerVoters, candidateWinsPastTerm
  case voterFailedJustBeforeChange, configurationOfDamagedSnapshot, lateAcknowledgement
  case lateDenial, denialOfDiscardedEntry, interruptedOverwrite

  /// Batches whose rates differ too much to share a ceiling.
  package enum Workload: Sendable {
    /// These two profiles, with three or more voters.
    case swarm, hosts
    /// The remaining profiles, and smaller clusters.
    case other
  }

  package var ceiling: Ceiling { ceiling(for: .swarm) }

  package func ceiling(for workload: Workload) -> Ceiling {
    let rate =
      switch workload {
      case .swarm: runsPerThousand.swarm
      case .hosts: runsPerThousand.hosts
      case .other: runsPerThousand.other
      }
    return Ceiling(rate, per: 1000, "runs", slack: 6)
  }

  /// About twice the measured rates; more where the sample was small. To raise one, first show that
  /// the product has not become worse.
  private var runsPerThousand: (swarm: Int, hosts: Int, other: Int) {
    switch self {
    case .overlapUnderClockDrift: (16, 80, 35)
    case .overlapWithoutGuard: (30, 220, 60)
    case .overlapDuringRuleRepair: (8, 80, 16)
    case .overlapByUnknownFlows: (8, 80, 16)
    case .unitOverlapUnderClockDrift: (8, 80, 16)
    case .unitBeforeFirstTakeover: (130, 1000, 260)
    case .unitOnRemovedMember: (8, 80, 16)
    case .unkillableUnit: (8, 80, 16)
    case .killDelayedBySystemd: (8, 220, 16)
    case .containersFencedWithoutGuard: (8, 470, 16)
    case .standbyGuardRanBriefly: (8, 80, 16)
    case .backendChecksAfterOverlap: (8, 80, 16)
    case .modeChangeUnconfirmed: (8, 80, 16)
    case .onlyWitnessSurvives: (8, 80, 16)
    case .assignmentsExpireBesideWitness: (8, 80, 16)
    case .witnessLeadsBesideDegradedNodes: (8, 80, 16)
    case .firstTakeoverAwaitsDeadNode: (210, 660, 420)
    case .pinnedHostDeclaredOff: (16, 320, 35)
    case .forcedPinSuperseded: (8, 80, 16)
    case .loneSurvivorIsCorrupt: (2, 8, 2)
    case .standbyBackoffAwaited: (2, 8, 2)
    case .noStandbyNamed: (16, 80, 110)
    case .undetectedRollback: (180, 0, 180)
    case .termRepeatedAfterRollback: (160, 0, 160)
    case .tokenIsLogIndex: (20, 0, 20)
    case .tokenUnderWrongClock: (8, 0, 8)
    case .quorumCannotElect: (95, 80, 190)
    case .quorumLostToReconfiguration: (8, 80, 16)
    case .quorumLostToPromotion: (8, 80, 16)
    case .quorumLostMembership: (8, 80, 16)
    case .electionBlockedByDiskFaults: (25, 80, 50)
    case .leaderLostWithoutElections: (8, 80, 16)
    case .healthyNodesLostMajority: (8, 80, 16)
    case .healthyNodeIsCorrupt: (16, 80, 35)
    case .writeServedByAnotherNode: (16, 0, 35)
    case .diskSpaceReturnedBeforeFailures: (16, 0, 35)
    case .foundersLostMajority: (0, 0, 140)
    case .degradedSyncAwaited: (8, 160, 16)
    case .repairAwaited: (50, 80, 110)
    case .stuckDrainAwaited: (8, 80, 16)
    case .finalReadRepeated: (8, 80, 16)
    case .plannedWorkRepeated: (8, 80, 16)
    case .stalledVoteAwaited: (4, 4, 8)
    case .secondSplitVote: (2, 2, 2)
    case .membershipIsChanging: (480, 320, 960)
    case .statusUnanswered: (8, 80, 16)
    case .leaderChangedDuringCheck: (25, 80, 80)
    case .noLeaderAtStartOfCheck: (8, 80, 16)
    case .voterIsUnusable: (8, 80, 16)
    case .vipUnsettledBeforePlannedWork: (8, 80, 16)
    case .noFitSuccessor: (8, 80, 16)
    case .leaderReturnsAfterHandover: (8, 80, 16)
    case .laggingVoterPreventsDemotion: (4, 4, 4)
    case .addressScenarioUnderClockDrift: (65, 0, 130)
    case .laggingReaderStops: (8, 80, 16)
    case .outcomeHiddenBySnapshot: (45, 80, 240)
    case .retryAtFullLeader: (200, 80, 240)
    case .idleEndNotRecorded: (16, 0, 35)
    case .backupsOfLaterEpoch, .recoveredEntriesRestored: (8, 0, 60)
    case .previousValuesCompacted: (8, 80, 16)
    case .observerSkipsAfterOutage: (25, 80, 65)
    case .leaseGrantedAgain: (8, 80, 16)
    case .putAcceptedBelowMemoryLimit: (16, 80, 35)
    case .leaderContactUnderClockDrift: (35, 80, 70)
    case .confirmedByFormerVoters: (45, 80, 90)
    case .candidateWinsPastTerm: (8, 80, 16)
    case .voterFailedJustBeforeChange: (16, 80, 35)
    case .configurationOfDamagedSnapshot: (8, 80, 16)
    case .lateAcknowledgement: (8, 80, 16)
    case .lateDenial: (8, 80, 16)
    case .denialOfDiscardedEntry: (8, 80, 16)
    case .interruptedOverwrite: (8, 80, 16)
    }
  }

  package var reason: String {
    switch self {
    case .overlapUnderClockDrift:
      "Two hosts have an address. Leases assume that clocks drift by at most 1 %."
    case .overlapWithoutGuard:
      "Other software has removed a fence while the guard is dead, frozen or fails."
    case .overlapDuringRuleRepair:
      "A guard has one second to repair rules that other software has replaced."
    case .overlapByUnknownFlows:
      "A new guard learns only from kvnode which flows a killed one has left."
    case .unitOverlapUnderClockDrift:
      "Two hosts run the unit. Leases assume that clocks drift by at most 1 %."
    case .unitBeforeFirstTakeover:
      "Until Quoin first starts the unit, it runs wherever the operator started it."
    case .unitOnRemovedMember: "A unit's first takeover waits only for members."
    case .unkillableUnit: "A process ignores SIGKILL, and its host may be unable to report that."
    case .killDelayedBySystemd: "systemd kills no process while it re-executes."
    case .containersFencedWithoutGuard:
      "The fence fails closed, so it stays while the guard cannot act."
    case .standbyGuardRanBriefly: "A standby's guard has responded between two freezes."
    case .backendChecksAfterOverlap:
      "Two holders under excessive drift misdirect the replies to backend checks."
    case .modeChangeUnconfirmed:
      "A host that has not learned that an address needs a quorum holds it beside another."
    case .onlyWitnessSurvives: "A witness holds no address."
    case .assignmentsExpireBesideWitness:
      "Only witnesses are left, and the dead holders' assignments expire."
    case .witnessLeadsBesideDegradedNodes:
      "A witness that cannot hand over leaves the VIP without a holder."
    case .firstTakeoverAwaitsDeadNode:
      "The operator must exclude a dead node that may still run the unit."
    case .pinnedHostDeclaredOff: "The operator must confirm that a pinned host is off."
    case .forcedPinSuperseded:
      "A committed pin that the survivor did not know may win over a forced one."
    case .standbyBackoffAwaited:
      "The VIP is served, but a node that gave it up is no standby until its backoff ends."
    case .noStandbyNamed: "Status names no standby, so no takeover can be demanded."
    case .quorumCannotElect:
      "Only the stopped nodes can repair the survivors' torn or corrupt logs."
    case .quorumLostToReconfiguration:
      "A membership change in progress has taken the survivors' majority."
    case .quorumLostToPromotion: "A learner was promoted after it had been stopped."
    case .quorumLostMembership: "A survivor has lost its only configuration entry, and cannot vote."
    case .electionBlockedByDiskFaults: "Corrupt or lost disks leave no node that may lead."
    case .leaderLostWithoutElections: "The stable-leader phase has disabled elections."
    case .healthyNodesLostMajority:
      "A promotion or a new disk has made the degraded nodes necessary."
    case .healthyNodeIsCorrupt:
      "Only degraded nodes may have intact copies of a healthy node's entries."
    case .loneSurvivorIsCorrupt:
      "A restart has found corrupt entries, which may define the address, and no peer has a copy."
    case .writeServedByAnotherNode:
      "After an error, the client has moved from the assessed node to the majority."
    case .diskSpaceReturnedBeforeFailures:
      "No assessment can foresee that a disk fills up during the failover."
    case .foundersLostMajority: "Only manual recovery helps once most founders' disks are wiped."
    case .degradedSyncAwaited: "A slow sync that began before its disk was healed has not ended."
    case .undetectedRollback:
      "No backup is ahead of the reverted disks, so nothing can tell that revisions repeat."
    case .termRepeatedAfterRollback: "Only a new epoch raises the term, and a rollback starts none."
    case .tokenIsLogIndex: "Below feature level 7, an address's fencing token is a log index."
    case .tokenUnderWrongClock: "After a disaster, fencing tokens grow only by a correct clock."
    case .repairAwaited: "A node must fetch its corrupt entries before it can lead."
    case .stuckDrainAwaited:
      "An injected stuck drain lasts until its deadline, which resets requests."
    case .finalReadRepeated: "A read may time out on a slow disk, or meet an election."
    case .plannedWorkRepeated:
      "A transfer fails if the successor's disk stalls, so the operator repeats it."
    case .secondSplitVote: "Two elections in a row were split, and each takes seven slow syncs."
    case .stalledVoteAwaited:
      "After a stalled sync of its vote, a node abstains for as long again, at most 4 s."
    case .membershipIsChanging: "The check must know which nodes form a quorum."
    case .statusUnanswered: "The node that was queried is not a member, or knows no leader."
    case .leaderChangedDuringCheck:
      "A new leader restarts the leases' clocks, and may move addresses."
    case .noLeaderAtStartOfCheck:
      "A disk's latency spike can cause an election in a healed cluster."
    case .voterIsUnusable: "A voter is down, or its new disk is not yet trusted."
    case .vipUnsettledBeforePlannedWork:
      "Planned work is promised to be harmless only while the VIP serves."
    case .noFitSuccessor:
      "Planned work is promised to be harmless only if a follower can take over."
    case .laggingVoterPreventsDemotion:
      "At one entry per append a voter falls behind, so the leader rejects its own demotion."
    case .addressScenarioUnderClockDrift:
      "The scenarios of pins and balanced connections assume one holder, and so at most 1 % drift."
    case .leaderReturnsAfterHandover:
      "The successor may be a witness, or lose its election to a slow disk."
    case .laggingReaderStops: "At one entry per append, a stopping node cannot catch up for a read."
    case .outcomeHiddenBySnapshot:
      "A snapshot has replaced the entries that would show a write's outcome."
    case .retryAtFullLeader:
      "A full leader cannot tell whether an earlier attempt of an idempotent write is applied."
    case .idleEndNotRecorded:
      "A disk fault has hit the record of the log's end, or an earlier process left it unsynced."
    case .backupsOfLaterEpoch:
      "The cluster has gone back before a recovery, whose backups the operator must move away."
    case .recoveredEntriesRestored:
      "A restore to the old epoch's last second has later entries, which the recovery has kept."
    case .previousValuesCompacted: "Compaction has removed the previous values of a watch's events."
    case .observerSkipsAfterOutage:
      "An observer that waits for a leader resumes at the present state."
    case .leaseGrantedAgain: "A retried grant creates an expired lease again."
    case .putAcceptedBelowMemoryLimit:
      "The leader received the put before it reached its memory limit."
    case .leaderContactUnderClockDrift:
      "Voters report elapsed time by clocks that drift by more than 1 %."
    case .confirmedByFormerVoters:
      "The previous voters may confirm a lease or a read during a change."
    case .candidateWinsPastTerm: "A paused candidate counts its votes after a later term has begun."
    case .voterFailedJustBeforeChange:
      "A leader cannot know of a failure within the last election timeout."
    case .configurationOfDamagedSnapshot:
      "The configuration comes from the header of a damaged snapshot."
    case .lateAcknowledgement: "A newer leader replaced the entry while its acknowledgement waited."
    case .lateDenial: "A leader sent the entry while the reply that denies it waited."
    case .denialOfDiscardedEntry:
      "The entry is still on disk, but was discarded or is being overwritten."
    case .interruptedOverwrite: "A crash has interrupted the replacement of synced entries."
    }
  }
}
