public import Faults

/// What a run saw, for people and for the question whether it saw enough.
public struct Tally: Hashable, Sendable, Codable {
  public var events = 0
  public var turns = 0
  public var frames = 0
  public var elections = 0
  public var snapshots = 0
  public var installs = 0
  /// Entries that were read back from the log's files: for followers, for repairs, for states that
  /// were replaced; and readings that found nothing.
  public var recalledToReplicate = 0
  public var recalledToRepair = 0
  public var recalledToApply = 0
  public var vainRecalls = 0
  public var operations = 0
  public var answered = 0
  /// Reads that nodes answered from a lease.
  public var leaseReads = 0
  public var unknown = 0
  public var faults = FaultCounts()
  /// Those that were drawn, also when a reduction left them out or nobody was there to suffer them.
  public var faultsDrawn = 0
  public var faultsInjected = 0
  public var addressMoves = 0
  /// Those of service addresses.
  public var serviceMoves = 0
  public var unitStarts = 0
  public var failedHooks = 0
  /// Elections that a witness won.
  public var witnessTerms = 0
  /// Looks at the segment that found more than one holder; only where that is tolerated.
  public var rivalHolders = 0
  /// Quorums that needed the dead back, because a torn record that looks rotten stood in the way.
  public var reinforced = 0
  /// Runs in which even all nodes together could elect nobody for that reason.
  public var blocked = 0
  /// Leaders that had to bring everybody into step without an election, and did.
  public var offices = 0
  /// Times that as many voters failed as a node had said may fail.
  public var promisesTried = 0
  /// Clusters that were raised to a higher level while they served.
  public var raised = 0
  /// Leases that nobody renewed, locks that were granted, revisions that watches were told, and
  /// watches that went on at another node.
  public var leasesEnded = 0
  public var locks = 0
  public var revisionsWatched = 0
  public var watchesResumed = 0
  /// What applications got from the services: locks, uses of web sessions, and reports of a leader.
  public var serviceLocks = 0
  public var sessionUses = 0
  public var leadersObserved = 0
  /// Times that an observer was sent several changes of leader at once.
  public var leaderBatches = 0
  /// Stale reads that restarted nodes served, and those among them that needed no leader.
  public var staleReads = 0
  public var staleReadsWithoutLeader = 0
  /// Voter sets that were appended while a node was dead or frozen.
  public var changesWithFailedNodes = 0
  /// Demotions that did not happen because no voter could be spared.
  public var demotionsRejected = 0
  /// Moves of a service address that one leader began and another had to finish.
  public var movesInterrupted = 0
  /// Virtual time, in nanoseconds.
  public var simulated: UInt64 = 0

  public init() {}

  /// Adds another run's.
  public static func += (a: inout Tally, b: Tally) {
    a.events += b.events
    a.turns += b.turns
    a.frames += b.frames
    a.elections += b.elections
    a.snapshots += b.snapshots
    a.installs += b.installs
    a.recalledToReplicate += b.recalledToReplicate
    a.recalledToRepair += b.recalledToRepair
    a.recalledToApply += b.recalledToApply
    a.vainRecalls += b.vainRecalls
    a.operations += b.operations
    a.answered += b.answered
    a.leaseReads += b.leaseReads
    a.unknown += b.unknown
    a.faults += b.faults
    a.faultsDrawn += b.faultsDrawn
    a.faultsInjected += b.faultsInjected
    a.addressMoves += b.addressMoves
    a.serviceMoves += b.serviceMoves
    a.unitStarts += b.unitStarts
    a.failedHooks += b.failedHooks
    a.witnessTerms += b.witnessTerms
    a.rivalHolders += b.rivalHolders
    a.reinforced += b.reinforced
    a.blocked += b.blocked
    a.offices += b.offices
    a.promisesTried += b.promisesTried
    a.raised += b.raised
    a.leasesEnded += b.leasesEnded
    a.locks += b.locks
    a.revisionsWatched += b.revisionsWatched
    a.watchesResumed += b.watchesResumed
    a.serviceLocks += b.serviceLocks
    a.sessionUses += b.sessionUses
    a.leadersObserved += b.leadersObserved
    a.leaderBatches += b.leaderBatches
    a.staleReads += b.staleReads
    a.staleReadsWithoutLeader += b.staleReadsWithoutLeader
    a.changesWithFailedNodes += b.changesWithFailedNodes
    a.demotionsRejected += b.demotionsRejected
    a.movesInterrupted += b.movesInterrupted
    a.simulated += b.simulated
  }
}
