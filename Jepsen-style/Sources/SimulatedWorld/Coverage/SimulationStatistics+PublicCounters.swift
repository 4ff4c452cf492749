internal import Exemptions

// The counters that users of the library can read. `Situation` describes them.
extension SimulationStatistics {
  public var elections: Int {
    get { situations[.election] }
    set { situations[.election] = newValue }
  }

  public var witnessTerms: Int {
    get { situations[.witnessElected] }
    set { situations[.witnessElected] = newValue }
  }

  public var snapshots: Int {
    get { situations[.snapshotWritten] }
    set { situations[.snapshotWritten] = newValue }
  }

  public var installs: Int {
    get { situations[.snapshotInstalled] }
    set { situations[.snapshotInstalled] = newValue }
  }

  public var recalledToReplicate: Int {
    get { situations[.entryReadForFollower] }
    set { situations[.entryReadForFollower] = newValue }
  }

  public var recalledToRepair: Int {
    get { situations[.entryReadForRepair] }
    set { situations[.entryReadForRepair] = newValue }
  }

  public var recalledToApply: Int {
    get { situations[.entryReadToApply] }
    set { situations[.entryReadToApply] = newValue }
  }

  public var vainRecalls: Int {
    get { situations[.emptyLogRead] }
    set { situations[.emptyLogRead] = newValue }
  }

  public var raised: Int {
    get { situations[.levelRaised] }
    set { situations[.levelRaised] = newValue }
  }

  public var changesWithFailedNodes: Int {
    get { situations[.changeBesideFailedNode] }
    set { situations[.changeBesideFailedNode] = newValue }
  }

  public var demotionsRejected: Int {
    get { situations[.demotionRejected] }
    set { situations[.demotionRejected] = newValue }
  }

  public var unknown: Int {
    get { situations[.unknownOutcome] }
    set { situations[.unknownOutcome] = newValue }
  }

  public var leaseReads: Int {
    get { situations[.leaseRead] }
    set { situations[.leaseRead] = newValue }
  }

  public var staleReads: Int {
    get { situations[.staleReadAfterStart] }
    set { situations[.staleReadAfterStart] = newValue }
  }

  public var staleReadsWithoutLeader: Int {
    get { situations[.staleReadWithoutLeader] }
    set { situations[.staleReadWithoutLeader] = newValue }
  }

  public var leasesEnded: Int {
    get { situations[.leaseExpired] }
    set { situations[.leaseExpired] = newValue }
  }

  public var locks: Int {
    get { situations[.lockGranted] }
    set { situations[.lockGranted] = newValue }
  }

  public var serviceLocks: Int {
    get { situations[.serviceLockGranted] }
    set { situations[.serviceLockGranted] = newValue }
  }

  public var sessionUses: Int {
    get { situations[.sessionUsed] }
    set { situations[.sessionUsed] = newValue }
  }

  public var revisionsWatched: Int {
    get { situations[.revisionWatched] }
    set { situations[.revisionWatched] = newValue }
  }

  public var watchesResumed: Int {
    get { situations[.watchResumed] }
    set { situations[.watchResumed] = newValue }
  }

  public var leadersObserved: Int {
    get { situations[.leaderObserved] }
    set { situations[.leaderObserved] = newValue }
  }

  public var leaderBatches: Int {
    get { situations[.leaderBatchObserved] }
    set { situations[.leaderBatchObserved] = newValue }
  }

  public var offices: Int {
    get { situations[.stableLeaderConverged] }
    set { situations[.stableLeaderConverged] = newValue }
  }

  public var promisesTried: Int {
    get { situations[.faultToleranceTried] }
    set { situations[.faultToleranceTried] = newValue }
  }

  public var addressMoves: Int {
    get { situations[.vipClaimed] }
    set { situations[.vipClaimed] = newValue }
  }

  public var serviceMoves: Int {
    get { situations[.serviceAddressClaimed] }
    set { situations[.serviceAddressClaimed] = newValue }
  }

  public var unitStarts: Int {
    get { situations[.unitStarted] }
    set { situations[.unitStarted] = newValue }
  }

  public var failedHooks: Int {
    get { situations[.hookFailed] }
    set { situations[.hookFailed] = newValue }
  }

  public var hostFaults: Int {
    get { situations[.hostFault] }
    set { situations[.hostFault] = newValue }
  }

  public var movesInterrupted: Int {
    get { situations[.moveInterrupted] }
    set { situations[.moveInterrupted] = newValue }
  }

  public var standbysTried: Int {
    get { situations[.standbyTookOver] }
    set { situations[.standbyTookOver] = newValue }
  }

  public var blocked: Int {
    get { exemptions[.electionBlockedByDiskFaults] }
    set { exemptions[.electionBlockedByDiskFaults] = newValue }
  }
}
