internal import Faults

// The rates are runs per thousand, and about half of what was measured.
extension Situation {
  /// How many of `runs` runs with three or more voters must reach the situation.
  ///
  /// The allowance of two standard deviations keeps a batch from failing by chance, and leaves no
  /// floor for a batch that is too small to expect the situation.
  func floor(in runs: Int, of profile: FaultProfile) -> Int {
    let rate =
      switch profile {
      case .swarm: Self.rates[self]?.swarm ?? 0
      case .hosts: Self.rates[self]?.hosts ?? 0
      case .quotas: [.quotaRejected: 50, .memoryReserveUsed: 80, .logLeftOnDisk: 420][self] ?? 0
      case .files: Self.fileRates[self] ?? 0
      case .backups: Self.backupRates[self] ?? 0
      case .upgrades: [.storedLevelRaised: 480, .crashAtRaise: 250][self] ?? 0
      // These profiles repeat parts of `swarm`, to narrow down a failure.
      case .calm, .network, .disks, .machines, .members: 0
      }
    let expected = Double(rate * runs) / 1000
    return max(0, Int((expected - 2 * expected.squareRoot()).rounded(.up)))
  }

  private static let backupRates: [Situation: Int] = [
    .backupRestoredAtSecond: 300, .interruptedCopyRestored: 100, .backupDiskFull: 130,
    .backupDiskHung: 20, .backupFileCutOff: 80, .backupChainGaveWay: 30, .backupsLeftRoom: 100,
    .backupsResumed: 170, .rollbackReported: 12, .revisionRaised: 12, .lostHistoryRestored: 45,
  ]

  private static let fileRates: [Situation: Int] = [
    .filesRewritten: 400, .filesRewrittenFromMemory: 100, .filesRewrittenAtStop: 250,
    .filesDeletedOnAllNodes: 300, .filesDeletedDuringRewrite: 60, .rewriteDelayed: 40,
  ]

  private static let rates: [Situation: (swarm: Int, hosts: Int)] = [
    .election: (475, 425),
    .witnessElected: (35, 20),
    .snapshotWritten: (380, 425),
    .snapshotInstalled: (225, 245),
    .entryReadForFollower: (285, 290),
    .entryReadForRepair: (30, 0),
    .emptyLogRead: (11, 0),
    .levelRaised: (40, 0),
    .storedLevelRaised: (50, 0), .crashAtRaise: (25, 0),
    .changeBesideFailedNode: (90, 40),
    .demotionRejected: (15, 12),
    .unknownOutcome: (455, 190),
    .leaseRead: (115, 135),
    .staleReadAfterStart: (450, 425),
    .staleReadWithoutLeader: (220, 235),
    .writeWithoutResponse: (230, 205),
    .writeResent: (125, 120),
    .barrier: (210, 125),
    .leaseExpired: (300, 420),
    .lockGranted: (140, 335),
    .serviceLockGranted: (135, 300),
    .sessionUsed: (70, 300),
    .revisionWatched: (235, 0),
    .watchResumed: (320, 0),
    .leaderObserved: (160, 300),
    .leaderBatchObserved: (8, 145),
    .stableLeaderConverged: (60, 50),
    .faultToleranceTried: (50, 85),
    .servedBesideDegradedNodes: (150, 145),
    .hungLeaderReplaced: (10, 5),
    .slowFailover: (60, 0),
    .outageAssessed: (30, 0),
    .toleratedBesideFaults: (15, 0),
    .sickLeaderReplaced: (15, 0),
    .sickNodeEndured: (15, 0),
    .equallySlowNodes: (4, 0),
    .plannedHandover: (115, 0),
    .lastLeasesExpired: (120, 5),
    .vipClaimed: (475, 425),
    .serviceAddressClaimed: (120, 425),
    .unitStarted: (60, 400),
    .hookFailed: (4, 135),
    .hostFault: (285, 425),
    .moveInterrupted: (30, 75),
    .flappingCheckIgnored: (120, 425),
    .hostsAtRest: (0, 245),
    .redefinitionAtRest: (0, 20),
    .silentFaultFound: (0, 50),
    .stopHandedOver: (8, 160),
    .standbyTookOver: (19, 280),
    .connectionKept: (19, 40),
    .pinRequested: (20, 120),
    .pinMetOutage: (30, 120),
    .pinKept: (17, 5),
    .forcedPinAdopted: (15, 60),
    .pinnedHostRebooted: (12, 25),
    .nonMemberRejected: (5, 0),
    .allDisksRolledBack: (30, 0),
    .recovered: (25, 0),
    .recoveredWithoutLoss: (8, 0),
    .uncommittedEntryRecovered: (2, 0),
    .recoveryResumed: (2, 0),
    .restored: (30, 0),
    .restoredTwice: (5, 0),
    .newEpochInterrupted: (25, 0),
    .formerNodeSuperseded: (20, 0),
    .tokenIssuedAfterDisaster: (8, 0),
    .servedAfterDisaster: (80, 0),
  ]
}
