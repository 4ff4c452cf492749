public import Faults

/// Counters from a simulation run, used for reports and coverage checks.
public struct SimulationStatistics: Hashable, Sendable, Codable {
  public var events = 0
  public var turns = 0
  public var frames = 0
  public var elections = 0
  public var snapshots = 0
  public var installs = 0
  /// Counts log entries read back from disk for replication. `recalledToRepair` and
  /// `recalledToApply` do the same for log repair and for applying entries. `vainRecalls` counts
  /// disk reads that found nothing.
  public var recalledToReplicate = 0
  public var recalledToRepair = 0
  public var recalledToApply = 0
  public var vainRecalls = 0
  public var operations = 0
  public var answered = 0
  /// Reads served under a leader lease.
  public var leaseReads = 0
  public var unknown = 0
  /// Forwarded writes that succeeded without a response from the leader.
  package var writesWithoutResponse = 0
  /// Forwarded writes that were sent again after an attempt had no response.
  package var writesResent = 0
  package var writesHiddenBySnapshot = 0
  /// Empty writes that followers sent to learn the outcome of earlier ones.
  package var barriers = 0
  public var faults = FaultCounts()
  /// The number of faults generated, including those that were skipped to minimize a failure or had
  /// no suitable target.
  public var faultsDrawn = 0
  public var faultsInjected = 0
  public var addressMoves = 0
  /// The number of times that a host acquired a service address (floating IP).
  public var serviceMoves = 0
  public var unitStarts = 0
  public var failedHooks = 0
  /// Interferences with a host's rules, interfaces, sysctls, daemons or units.
  public var hostFaults = 0
  /// How often a standby that status named had to take over.
  public var standbysTried = 0
  /// Connections that survived a change of backends and then their holder's power loss.
  package var connectionsKept = 0
  package var redefinitionsAtRest = 0
  package var pinsRequested = 0
  package var pinsKept = 0
  package var forcedPinsAdopted = 0
  package var pinnedHostsRebooted = 0
  /// Planned moves and restarts under load that were checked to fail no request.
  package var plannedHandovers = 0
  /// Elections that a witness won.
  public var witnessTerms = 0
  /// The number of checks that found an address on several nodes, where that is tolerated.
  public var rivalHolders = 0
  /// How often the liveness check had to restart stopped nodes because the chosen quorum could not
  /// make progress alone, for example when a torn log record looked corrupt.
  public var reinforced = 0
  /// Runs in which corrupt records or lost disks prevented any election, even with all nodes up.
  public var blocked = 0
  /// Runs in which one leader brought all nodes up to date with elections disabled.
  public var offices = 0
  /// How often the simulator tested the fault tolerance reported in the cluster status by crashing
  /// that number of voters.
  public var promisesTried = 0
  /// Runs in which one leader served beside nodes with one-way links or slow disks.
  package var degradedPeriods = 0
  /// Runs in which a leader with a hung disk was replaced.
  package var hungLeaders = 0
  /// Runs in which a quorum with slow disks replaced its leader.
  package var slowFailovers = 0
  /// The number of simulations that completed a rolling upgrade by raising the cluster's feature
  /// level under load.
  public var raised = 0
  /// Leases that expired.
  public var leasesEnded = 0
  public var locks = 0
  public var revisionsWatched = 0
  public var watchesResumed = 0
  /// Locks that simulated applications acquired through the API services.
  public var serviceLocks = 0
  public var sessionUses = 0
  public var leadersObserved = 0
  /// Times that an election observer received several leader changes in one response.
  public var leaderBatches = 0
  /// Stale reads served by restarted nodes.
  public var staleReads = 0
  public var staleReadsWithoutLeader = 0
  /// Changes to the voter set that a leader appended while some node was down or suspended.
  public var changesWithFailedNodes = 0
  /// Demotions that were rejected because they would have lost the quorum.
  public var demotionsRejected = 0
  /// Moves of a service address that one leader began and another had to finish.
  public var movesInterrupted = 0
  /// Virtual time, in nanoseconds.
  public var simulated: UInt64 = 0

  public init() {}

  /// Adds the counters of another run.
  public static func += (a: inout SimulationStatistics, b: SimulationStatistics) {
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
    a.writesWithoutResponse += b.writesWithoutResponse
    a.writesResent += b.writesResent
    a.writesHiddenBySnapshot += b.writesHiddenBySnapshot
    a.barriers += b.barriers
    a.faults += b.faults
    a.faultsDrawn += b.faultsDrawn
    a.faultsInjected += b.faultsInjected
    a.addressMoves += b.addressMoves
    a.serviceMoves += b.serviceMoves
    a.unitStarts += b.unitStarts
    a.failedHooks += b.failedHooks
    a.hostFaults += b.hostFaults
    a.standbysTried += b.standbysTried
    a.connectionsKept += b.connectionsKept
    a.redefinitionsAtRest += b.redefinitionsAtRest
    a.pinsRequested += b.pinsRequested
    a.pinsKept += b.pinsKept
    a.forcedPinsAdopted += b.forcedPinsAdopted
    a.pinnedHostsRebooted += b.pinnedHostsRebooted
    a.plannedHandovers += b.plannedHandovers
    a.witnessTerms += b.witnessTerms
    a.rivalHolders += b.rivalHolders
    a.reinforced += b.reinforced
    a.blocked += b.blocked
    a.offices += b.offices
    a.promisesTried += b.promisesTried
    a.degradedPeriods += b.degradedPeriods
    a.hungLeaders += b.hungLeaders
    a.slowFailovers += b.slowFailovers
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
