/// The stable identifier of a node's condition or a cluster's problem. The raw value is the name
/// used in JSON and metrics. Problems of equal severity are listed in this order, so a cause comes
/// before its effects.
package enum HealthCode: String, CaseIterable, Comparable, Sendable {
  case superseded
  case notMember = "not_member"
  case rejected
  case configInvalid = "config_invalid"
  case portInUse = "port_in_use"
  case firewallBlocks = "firewall_blocks"
  case pathMTU = "path_mtu"
  case logCorrupt = "log_corrupt"
  case stateCorrupt = "state_corrupt"
  case levelTooLow = "level_too_low"
  case nodeStopped = "node_stopped"
  case peerUnreachable = "peer_unreachable"
  case nodeUnreachable = "node_unreachable"
  case filesLost = "files_lost"
  case diskFull = "disk_full"
  case diskHung = "disk_hung"
  case diskError = "disk_error"
  case stateDiffers = "state_differs"
  case memoryFull = "memory_full"
  case certificateInvalid = "certificate_invalid"
  case clientsClosed = "clients_closed"
  case linkDown = "link_down"
  case portClosed = "port_closed"
  case networkSlow = "network_slow"
  case diskSlow = "disk_slow"
  case cpuSlow = "cpu_slow"
  case noStatus = "no_status"
  case noQuorum = "no_quorum"
  case noLeader = "no_leader"
  case vipBlocked = "vip_blocked"
  case vipLacking = "vip_lacking"
  case vipDown = "vip_down"
  case addressDown = "address_down"
  case addressUnknown = "address_unknown"
  case writesSlow = "writes_slow"
  case failoverSlow = "failover_slow"
  case duplicateNode = "duplicate_node"
  case otherEpoch = "other_epoch"
  case rolledBack = "rolled_back"
  case filesRewritten = "files_rewritten"
  case pinRejected = "pin_rejected"
  case settingsDiffer = "settings_differ"
  case diskLow = "disk_low"
  case memoryLow = "memory_low"
  case historyShortened = "history_shortened"
  case budgetExhausted = "budget_exhausted"
  case quotaReached = "quota_reached"
  case hostLimit = "host_limit"
  case restartFails = "restart_fails"
  case restartPending = "restart_pending"
  case tlsReloadFailed = "tls_reload_failed"
  case certificateExpiring = "certificate_expiring"
  case nameUnresolved = "name_unresolved"
  case clockSkew = "clock_skew"
  case snapshotFailed = "snapshot_failed"
  case backupFailing = "backup_failing"
  case auditFailing = "audit_failing"
  case logBlocked = "log_blocked"
  case vipUnable = "vip_unable"
  case vipUnverified = "vip_unverified"
  case vipNoStandby = "vip_no_standby"
  case pathUnverified = "path_unverified"
  case addressAtRisk = "address_at_risk"
  case backendsDown = "backends_down"
  case addressNoFailover = "address_no_failover"
  case addressPinned = "address_pinned"
  case addressWithoutQuorum = "address_without_quorum"
  case addressesDisabled = "addresses_disabled"
  case drained
  case twoVoters = "two_voters"
  case notChecked = "not_checked"
  /// A condition of another release that this one does not know.
  case other

  package static func < (a: Self, b: Self) -> Bool {
    allCases.first { $0 == a || $0 == b } != b
  }

  package init(name: String) { self = Self(rawValue: name) ?? .other }

  /// The next step for an operator.
  package var remedy: String {
    switch self {
    case .superseded, .otherEpoch: "decide which cluster to keep: see docs/guides/RECOVERY.md"
    case .notMember: "stop the node, or add it with kvctl member add"
    case .rejected: "compare the node's log with kvctl member ls"
    case .peerUnreachable, .linkDown:
      "open the peer port between all members; kvctl doctor on each host checks its firewall"
    case .levelTooLow: "run kvctl cluster upgrade; see docs/guides/UPGRADING.md"
    case .nodeUnreachable: "start the node, or check its network"
    case .diskFull, .diskLow, .snapshotFailed:
      "free up space on the node's data volume, or end the shortage that is named"
    case .configInvalid, .restartFails:
      "correct that, and check the result with kvctl doctor on the node's host"
    case .restartPending:
      "on its host, run kvctl node turn -- systemctl restart quoin-kvnode quoin-vipguard"
    case .portInUse: "stop that program, or change the node's address"
    case .firewallBlocks, .portClosed: "open both ports between all members: see FIREWALLS.md"
    case .nodeStopped: "start the node; if it stops again, read its log"
    case .pathMTU: "set the same MTU on both hosts and on every device between them"
    case .networkSlow: "check the link; if the voters are far apart, set profile: wan on all"
    case .diskSlow: "find what else uses the disk, or move node.data to a faster one"
    case .cpuSlow: "find what else uses the host's CPUs, or raise the node's CPU limit"
    case .writesSlow, .failoverSlow: "repair or replace the slow node"
    case .clientsClosed: "restore access to that file; the node keeps trying"
    case .auditFailing: "check audit.file and its file system"
    case .logBlocked: "check the program or file system that receives the node's log"
    case .noStatus: "run kvctl doctor as root on each member's host"
    case .budgetExhausted: "see kvctl usage, and correct that client or limit it with kvctl quota"
    case .quotaReached: "see kvctl quota ls; delete keys and compact, or raise the quota"
    case .hostLimit: "raise that limit"
    case .tlsReloadFailed: "correct the file or setting; no restart is needed"
    case .notChecked: "run kvctl doctor on a member's host"
    case .filesLost: "keep the node running, since it may have the only copy; see NODE-REPAIR.md"
    case .filesRewritten: "find the job that changes files in node.data, and exclude that directory"
    case .rolledBack: "run kvctl cluster raise-revision, and see docs/guides/ROLLBACKS.md"
    case .historyShortened:
      "find the writer with kvctl usage, raise memory.limit, or lower history.keep"
    case .addressesDisabled: "once the original cluster is gone for good, run kvctl address enable"
    case .diskHung, .diskError: "check the node's storage device"
    case .logCorrupt: "start all other voters; if none has the entry, see kvctl recover plan"
    case .stateCorrupt: "wait for another node's snapshot, and check this node's memory and disk"
    case .stateDiffers: "stop writes, and run kvctl wal verify on both nodes"
    case .memoryFull, .memoryLow:
      "raise memory.limit and restart the node, or delete keys and run kvctl compact --keep 1"
    case .certificateInvalid, .certificateExpiring: "check the clock, or replace the certificate"
    case .noQuorum: "restore a majority of the voters, or see kvctl recover if their disks are lost"
    case .noLeader: "if no election succeeds within seconds, read the voters' logs"
    case .vipBlocked, .vipLacking, .vipUnable, .vipUnverified:
      "run kvctl vip doctor on the node's host"
    case .vipDown, .vipNoStandby: "see kvctl vip status"
    case .addressDown, .addressUnknown, .addressNoFailover: "see kvctl address ls"
    case .pathUnverified:
      "let the members reach the address as clients do, or run kvctl address set --probe off"
    case .addressAtRisk: "correct that on the node's host; kvctl address ls has the details"
    case .backendsDown: "see kvctl balancer ls"
    case .addressPinned: "run kvctl address unpin once the cluster has a quorum"
    case .addressWithoutQuorum: "restore the holder's contact with a majority of the voters"
    case .pinRejected: "check the service's data on both hosts"
    case .duplicateNode: "stop the copy"
    case .settingsDiffer: "give every voter the same value"
    case .nameUnresolved: "check the name server, and /etc/resolv.conf on the node's host"
    case .clockSkew: "check NTP on the node's host"
    case .backupFailing: "check backup.to, backup.command and the node's log"
    case .drained: "run kvctl node undrain when the maintenance is over"
    case .twoVoters: "add a third voter or a witness"
    case .other: "read the node's log"
    }
  }
}
