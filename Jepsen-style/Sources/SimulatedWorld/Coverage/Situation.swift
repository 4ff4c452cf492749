/// Something that runs must reach, or the checks of a property pass without testing it.
package enum Situation: String, CaseIterable, Sendable {
  // Replication and storage.
  case election, witnessElected, snapshotWritten, snapshotInstalled, entryReadForFollower
  case entryReadForRepair, entryReadToApply, emptyLogRead, tornWriteDiscarded, startWithoutState
  case levelRaised, storedLevelRaised, crashAtRaise, changeBesideFailedNode, demotionRejected

  // Deleted files.
  case filesRewritten, filesRewrittenFromMemory, filesRewrittenAtStop, filesDeletedOnAllNodes
  case filesDeletedDuringRewrite, rewriteDelayed

  // Clients.
  case unknownOutcome, leaseRead, staleReadAfterStart, staleReadWithoutLeader
  case writeWithoutResponse, writeResent, barrier, leaseExpired, lockGranted, serviceLockGranted
  case sessionUsed, revisionWatched, watchResumed, leaderObserved, leaderBatchObserved
  case quotaRejected, memoryReserveUsed, logLeftOnDisk

  // Liveness checks that ran to their end.
  case stableLeaderConverged, faultToleranceTried, servedBesideDegradedNodes, hungLeaderReplaced
  case slowFailover, plannedHandover, lastLeasesExpired, outageAssessed, toleratedBesideFaults
  case sickLeaderReplaced, sickNodeEndured, equallySlowNodes

  // Backups.
  case backupRestoredAtSecond, interruptedCopyRestored, backupDiskFull, backupDiskHung
  case backupFileCutOff, backupChainGaveWay, backupsLeftRoom, backupsResumed
  case rollbackReported, revisionRaised, lostHistoryRestored

  // Addresses.
  case vipClaimed, serviceAddressClaimed, unitStarted, hookFailed, hostFault, moveInterrupted
  case flappingCheckIgnored, hostsAtRest, redefinitionAtRest, stopHandedOver, standbyTookOver
  case connectionKept, pinRequested, pinMetOutage, pinKept, forcedPinAdopted, pinnedHostRebooted
  case modeLeft, electionOutlivedQuorum, partitionHadTwoHolders
  case silentFaultFound

  // Disasters.
  case nonMemberRejected, allDisksRolledBack, recovered, recoveredWithoutLoss
  case uncommittedEntryRecovered, recoveryResumed, restored, restoredTwice
  case newEpochInterrupted, formerNodeSuperseded, tokenIssuedAfterDisaster, servedAfterDisaster

  var description: String {
    Self.storeDescriptions[self] ?? Self.siteDescriptions[self] ?? rawValue
  }

  private static let storeDescriptions: [Situation: String] = [
    .election: "A node wins an election.",
    .witnessElected: "A witness wins an election.",
    .snapshotWritten: "A node writes a snapshot.",
    .snapshotInstalled: "A node installs a peer's snapshot.",
    .entryReadForFollower: "An entry is read back from disk for replication.",
    .entryReadForRepair: "An entry is read back from disk for a peer's repair.",
    .entryReadToApply: "An entry is read back from disk to be applied.",
    .emptyLogRead: "A read from the log finds nothing.",
    .tornWriteDiscarded: "A node discards a torn write that no voter has.",
    .startWithoutState: "A node starts without its state machine.",
    .levelRaised: "A rolling upgrade ends by raising the feature level under load.",
    .storedLevelRaised: "A leader raises the level of an early release's data by itself.",
    .crashAtRaise: "A node crashes while it writes the entry that raises the level of old data.",
    .changeBesideFailedNode: "The voters change while a node is down or paused.",
    .demotionRejected: "A demotion that would lose the quorum is rejected.",
    .unknownOutcome: "A client's operation ends with an unknown outcome.",
    .filesRewritten: "A node writes its deleted files again.",
    .filesRewrittenFromMemory: "A node replaces truncated files by its state in memory.",
    .filesRewrittenAtStop: "A node stops cleanly before it has rewritten its files.",
    .filesDeletedOnAllNodes: "All nodes lose files at once.",
    .filesDeletedDuringRewrite: "Files vanish again while a node rewrites them.",
    .rewriteDelayed: "A rewrite fails, as on a full disk, and is repeated.",
    .leaseRead: "A leader serves a read under its lease.",
    .staleReadAfterStart: "A restarted node serves a stale read.",
    .staleReadWithoutLeader: "A restarted node serves one without a leader.",
    .writeWithoutResponse: "A forwarded write succeeds without the leader's response.",
    .writeResent: "A forwarded write is sent again after an attempt without a response.",
    .barrier: "A follower sends an empty write to learn the outcome of earlier ones.",
    .leaseExpired: "A lease expires.",
    .lockGranted: "A client is granted a lock.",
    .serviceLockGranted: "An application is granted a lock through the API services.",
    .sessionUsed: "An application reads or updates its web session.",
    .revisionWatched: "A watch receives a revision.",
    .watchResumed: "A watch resumes on a new connection.",
    .leaderObserved: "An election observer receives a change of leader.",
    .leaderBatchObserved: "An election observer receives several changes at once.",
    .stableLeaderConverged: "One leader brings all nodes up to date without an election.",
    .faultToleranceTried: "As many voters fail as status allows.",
    .servedBesideDegradedNodes: "One leader serves beside one-way links or slow disks.",
    .hungLeaderReplaced: "A leader with a hung disk is replaced.",
    .outageAssessed: "The assessment reports an outage while clients try the cluster.",
    .toleratedBesideFaults: "Beside lasting faults, as many voters fail as it tolerates.",
    .sickLeaderReplaced: "A sick leader is named and replaced, and writes are fast again.",
    .sickNodeEndured: "A sick follower, or a voter that is needed, is named and moves nothing.",
    .equallySlowNodes: "All nodes become equally slow, and the leader stays.",
    .slowFailover: "A quorum with slow disks replaces its leader.",
    .plannedHandover: "A planned move or restart under load fails no request.",
    .lastLeasesExpired: "The leases that are no longer renewed expire on time.",
    .quotaRejected: "A write is rejected because of a quota.",
    .memoryReserveUsed: "A node at its memory limit accepts a write from the reserve.",
    .logLeftOnDisk: "A node starts without loading all of its log.",
  ]

  private static let siteDescriptions: [Situation: String] = [
    .backupRestoredAtSecond: "Working backups restore to the reference state at some second.",
    .interruptedCopyRestored: "A copy whose last file is cut off restores without it.",
    .backupDiskFull: "A backup file does not fit on its disk.",
    .backupDiskHung: "A node reports that its backup disk hangs.",
    .backupFileCutOff: "A backup disk loses power in the middle of a job.",
    .backupChainGaveWay: "The oldest chain is deleted to leave room for the data.",
    .backupsLeftRoom: "Backups stop to leave room for the data.",
    .rollbackReported: "A node's backups show that all disks were rolled back.",
    .revisionRaised: "The operator raises the revision after that report.",
    .lostHistoryRestored: "Backups from before a disaster restore beside the later ones.",
    .backupsResumed: "Failing backups work again by themselves.",
    .vipClaimed: "A node claims the VIP.",
    .serviceAddressClaimed: "A host claims a service address.",
    .unitStarted: "Quoin starts a managed unit.",
    .hookFailed: "A hook fails.",
    .hostFault: "Other software interferes with a host.",
    .moveInterrupted: "One leader begins a move of an address, and another ends it.",
    .flappingCheckIgnored: "A flapping health check moves no address.",
    .hostsAtRest: "Hosts at rest are silent, and a restart of the unit moves nothing.",
    .redefinitionAtRest: "A group and a stop timeout change without an interruption.",
    .silentFaultFound: "Probes find a fault of the clients' path that no host can see.",
    .stopHandedOver: "A holder that stops hands its addresses over.",
    .standbyTookOver: "A standby that status named takes over after a power loss.",
    .connectionKept: "A balanced connection survives a failover.",
    .pinRequested: "The operator pins an address under faults.",
    .pinMetOutage: "A pinned address serves while the cluster has no quorum.",
    .modeLeft: "Every host confirms that an address needs a quorum again.",
    .electionOutlivedQuorum: "An address fails over without a quorum, and stays when that returns.",
    .partitionHadTwoHolders: "Both sides of a partition hold an address that needs no quorum.",
    .pinKept: "A pin serves through an outage, the quorum's return and its own end.",
    .forcedPinAdopted: "The returning quorum adopts a forced pin.",
    .pinnedHostRebooted: "A pinned host reboots during an outage.",
    .nonMemberRejected: "A handshake rejects a node that is not a member.",
    .allDisksRolledBack: "All data disks are reverted at once.",
    .recovered: "The operator recovers from surviving disks.",
    .recoveredWithoutLoss: "A recovery reports no loss, and keeps every committed entry.",
    .uncommittedEntryRecovered: "A recovery keeps an entry that was not committed.",
    .recoveryResumed: "A repeated recovery finishes the swap of its directories.",
    .restored: "The operator restores a backup.",
    .restoredTwice: "The operator restores the same backup again.",
    .newEpochInterrupted: "A power loss interrupts a recovery or restore.",
    .formerNodeSuperseded: "A node of the former epoch returns, and stops for good.",
    .tokenIssuedAfterDisaster: "An address gets a fencing token above those of earlier eras.",
    .servedAfterDisaster: "The era after a disaster passes its liveness phase.",
  ]
}
