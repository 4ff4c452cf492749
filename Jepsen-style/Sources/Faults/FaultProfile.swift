/// The families of faults that a run may inject. Each seed enables a random subset at random
/// intensities (swarm testing), because enabling everything at once hides some bugs.
public enum FaultProfile: String, CaseIterable, Sendable, Codable {
  /// No faults. Used for measurements, and to verify that the simulator reports no false
  /// violations.
  case calm
  /// Message loss, delays, partitions and connection resets.
  case network
  /// Crashes with torn writes, stalls, full disks, failed or ineffective syncs, and corruption.
  case disks
  /// Crashes, pauses, clock drift and clock jumps.
  case machines
  /// Membership changes, combined with crashes and partitions.
  case members
  /// All kinds of fault.
  case swarm
  /// Interference with the hosts' firewalls, interfaces, sysctls, daemons and units. Half of the
  /// seeds add crashes and partitions.
  case hosts
  /// Quotas, the reserve at the memory limit, and starts that leave most of the log on disk, with
  /// crashes, partitions and disk faults.
  case quotas
  /// Clean-up jobs that delete, replace or truncate the files of running nodes, with crashes,
  /// partitions, stalls and full disks.
  case files
  /// Backups on a second disk that fills up, hangs or is cut off, with crashes, partitions and disk
  /// faults.
  case backups
  /// Starts from the logs of early releases, with crashes, partitions and disk faults.
  case upgrades
  var hasNetworkFaults: Bool {
    [.network, .members, .swarm, .hosts, .quotas, .files, .backups, .upgrades].contains(self)
  }
  var hasDiskFaults: Bool { [.disks, .swarm, .quotas, .backups, .upgrades].contains(self) }
  var hasCrashes: Bool { self != .calm && self != .network }
  var hasClockFaults: Bool { self == .machines || self == .swarm }
  var hasHostFaults: Bool { self == .machines || self == .swarm || self == .hosts }
  var hasMembershipChanges: Bool { self == .members || self == .swarm }

  /// Whether a class of faults belongs to this profile.
  func includes(_ fault: FaultClass) -> Bool {
    switch fault {
    case .loss, .copy, .reordering, .clog, .swizzle, .cut, .oneWayCut, .coup, .heal, .reset:
      hasNetworkFaults
    case .kill, .powerLoss, .guardLoss, .pause, .restart, .lostWrite, .tornWrite: hasCrashes
    case .stall, .fullDisk: hasDiskFaults || self == .files
    case .bitRot, .misdirectedWrite, .staleBlock, .readError, .writeError, .syncError, .lyingSync,
      .reformat:
      hasDiskFaults
    case .wallJump, .drift: hasClockFaults
    case .membership: hasMembershipChanges
    case .oldCopy: hasDiskFaults
    case .shortMemory: hasCrashes
    case .lostReply, .retry, .transfer, .snapshot: self != .calm
    }
  }
}
