internal import Faults

/// Something that runs must reach, or the checks of a property pass without testing it.
package enum Situation: String, CaseIterable, Sendable {
  // Replication and storage.
  case election, witnessElected, snapshotWritten, snapshotInstalled, entryReadForFollower
  case entryReadForRepair, entryReadToApply, emptyLogRead, tornWriteDiscarded, startWithoutState
  case levelRaised, changeBesideFailedNode, demotionRejected

  // Clients.
  case unknownOutcome, leaseRead, staleReadAfterStart, staleReadWithoutLeader
  case writeWithoutResponse, writeResent, barrier, leaseExpired, lockGranted, serviceLockGranted
  case sessionUsed, revisionWatched, watchResumed, leaderObserved, leaderBatchObserved
  case quotaRejected, memoryReserveUsed, logLeftOnDisk

  // Liveness checks that ran to their end.
  case stableLeaderConverged, faultToleranceTried, servedBesideDegradedNodes, hungLeaderReplaced
  case slowFailover, plannedHandover, lastLeasesExpired, outageAssessed, toleratedBesideFaults
  case sickLeaderReplaced, sickNodeEndured, equallySlowNodes

  // Addresses.
  case vipClaimed, serviceAddressClaimed, unitStarted, hookFailed, hostFault, moveInterrupted
  case flappingCheckIgnored, hostsAtRest, redefinitionAtRest, stopHandedOver, standbyTookOver
  case connectionKept, pinRequested, pinMetOutage, pinKept, forcedPinAdopted, pinnedHostRebooted
  case silentFaultFound

  /// How many of `runs` runs with three or more voters must reach the situation.
  ///
  /// The allowance of two standard deviations keeps a batch from failing by chance, and leaves no
  /// floor for a batch that is too small to expect the situation.
  func floor(in runs: Int, of profile: FaultProfile) -> Int {
    let rate =
      switch profile {
      case .swarm: runsPerThousand.swarm
      case .hosts: runsPerThousand.hosts
      case .quotas: [.quotaRejected: 50, .memoryReserveUsed: 80, .logLeftOnDisk: 420][self] ?? 0
      // These profiles repeat parts of `swarm`, to narrow down a failure.
      case .calm, .network, .disks, .machines, .members: 0
      }
    let expected = Double(rate * runs) / 1000
    return max(0, Int((expected - 2 * expected.squareRoot()).rounded(.up)))
  }

  /// About half the measured rates.
  private var runsPerThousand: (swarm: Int, hosts: Int) {
    switch self {
    case .election: (475, 425)
    case .witnessElected: (35, 20)
    case .snapshotWritten: (380, 425)
    case .snapshotInstalled: (225, 245)
    case .entryReadForFollower: (285, 290)
    case .entryReadForRepair: (30, 0)
    case .entryReadToApply, .quotaRejected, .memoryReserveUsed, .logLeftOnDisk: (0, 0)
    case .emptyLogRead: (11, 0)
    case .tornWriteDiscarded: (0, 0)
    case .startWithoutState: (0, 0)
    case .levelRaised: (40, 0)
    case .changeBesideFailedNode: (90, 40)
    case .demotionRejected: (15, 12)
    case .unknownOutcome: (455, 190)
    case .leaseRead: (115, 135)
    case .staleReadAfterStart: (450, 425)
    case .staleReadWithoutLeader: (220, 235)
    case .writeWithoutResponse: (230, 205)
    case .writeResent: (125, 120)
    case .barrier: (210, 125)
    case .leaseExpired: (300, 420)
    case .lockGranted: (140, 335)
    case .serviceLockGranted: (135, 300)
    case .sessionUsed: (70, 300)
    case .revisionWatched: (235, 0)
    case .watchResumed: (320, 0)
    case .leaderObserved: (160, 300)
    case .leaderBatchObserved: (8, 145)
    case .stableLeaderConverged: (60, 50)
    case .faultToleranceTried: (50, 85)
    case .servedBesideDegradedNodes: (150, 145)
    case .hungLeaderReplaced: (10, 5)
    case .slowFailover: (60, 0)
    case .outageAssessed: (30, 0)
    case .toleratedBesideFaults: (15, 0)
    case .sickLeaderReplaced: (15, 0)
    case .sickNodeEndured: (15, 0)
    case .equallySlowNodes: (4, 0)
    case .plannedHandover: (115, 0)
    case .lastLeasesExpired: (120, 5)
    case .vipClaimed: (475, 425)
    case .serviceAddressClaimed: (120, 425)
    case .unitStarted: (60, 400)
    case .hookFailed: (4, 135)
    case .hostFault: (285, 425)
    case .moveInterrupted: (30, 75)
    case .flappingCheckIgnored: (120, 425)
    case .hostsAtRest: (0, 245)
    case .redefinitionAtRest: (0, 20)
    case .silentFaultFound: (0, 50)
    case .stopHandedOver: (8, 160)
    case .standbyTookOver: (19, 280)
    case .connectionKept: (19, 40)
    case .pinRequested: (20, 120)
    case .pinMetOutage: (30, 120)
    case .pinKept: (17, 5)
    case .forcedPinAdopted: (15, 60)
    case .pinnedHostRebooted: (12, 25)
    }
  }

  var description: String {
    switch self {
    case .election: "A node wins an election."
    case .witnessElected: "A witness wins an election."
    case .snapshotWritten: "A node writes a snapshot."
    case .snapshotInstalled: "A node installs a peer's snapshot."
    case .entryReadForFollower: "An entry is read back from disk for replication."
    case .entryReadForRepair: "An entry is read back from disk for a peer's repair."
    case .entryReadToApply: "An entry is read back from disk to be applied."
    case .emptyLogRead: "A read from the log finds nothing."
    case .tornWriteDiscarded: "A node discards a torn write that no voter has."
    case .startWithoutState: "A node starts without its state machine."
    case .levelRaised: "A rolling upgrade ends by raising the feature level under load."
    case .changeBesideFailedNode: "The voters change while a node is down or paused."
    case .demotionRejected: "A demotion that would lose the quorum is rejected."
    case .unknownOutcome: "A client's operation ends with an unknown outcome."
    case .leaseRead: "A leader serves a read under its lease."
    case .staleReadAfterStart: "A restarted node serves a stale read."
    case .staleReadWithoutLeader: "A restarted node serves one without a leader."
    case .writeWithoutResponse: "A forwarded write succeeds without the leader's response."
    case .writeResent: "A forwarded write is sent again after an attempt without a response."
    case .barrier: "A follower sends an empty write to learn the outcome of earlier ones."
    case .leaseExpired: "A lease expires."
    case .lockGranted: "A client is granted a lock."
    case .serviceLockGranted: "An application is granted a lock through the API services."
    case .sessionUsed: "An application reads or updates its web session."
    case .revisionWatched: "A watch receives a revision."
    case .watchResumed: "A watch resumes on a new connection."
    case .leaderObserved: "An election observer receives a change of leader."
    case .leaderBatchObserved: "An election observer receives several changes at once."
    case .stableLeaderConverged: "One leader brings all nodes up to date without an election."
    case .faultToleranceTried: "As many voters fail as status allows."
    case .servedBesideDegradedNodes: "One leader serves beside one-way links or slow disks."
    case .hungLeaderReplaced: "A leader with a hung disk is replaced."
    case .outageAssessed: "The assessment reports an outage while clients try the cluster."
    case .toleratedBesideFaults: "Beside lasting faults, as many voters fail as it tolerates."
    case .sickLeaderReplaced: "A sick leader is named and replaced, and writes are fast again."
    case .sickNodeEndured: "A sick follower, or a voter that is needed, is named and moves nothing."
    case .equallySlowNodes: "All nodes become equally slow, and the leader stays."
    case .slowFailover: "A quorum with slow disks replaces its leader."
    case .plannedHandover: "A planned move or restart under load fails no request."
    case .quotaRejected: "A write is rejected because of a quota."
    case .memoryReserveUsed: "A node at its memory limit accepts a write from the reserve."
    case .logLeftOnDisk: "A node starts without loading all of its log."
    case .lastLeasesExpired: "The leases that are no longer renewed expire on time."
    case .vipClaimed: "A node claims the VIP."
    case .serviceAddressClaimed: "A host claims a service address."
    case .unitStarted: "Quoin starts a managed unit."
    case .hookFailed: "A hook fails."
    case .hostFault: "Other software interferes with a host."
    case .moveInterrupted: "One leader begins a move of an address, and another ends it."
    case .flappingCheckIgnored: "A flapping health check moves no address."
    case .hostsAtRest: "Hosts at rest are silent, and a restart of the unit moves nothing."
    case .redefinitionAtRest: "A group and a stop timeout change without an interruption."
    case .silentFaultFound: "Probes find a fault of the clients' path that no host can see."
    case .stopHandedOver: "A holder that stops hands its addresses over."
    case .standbyTookOver: "A standby that status named takes over after a power loss."
    case .connectionKept: "A balanced connection survives a failover."
    case .pinRequested: "The operator pins an address under faults."
    case .pinMetOutage: "A pinned address serves while the cluster has no quorum."
    case .pinKept: "A pin serves through an outage, the quorum's return and its own end."
    case .forcedPinAdopted: "The returning quorum adopts a forced pin."
    case .pinnedHostRebooted: "A pinned host reboots during an outage."
    }
  }
}
