/// The kinds of fault that can be selected on the command line.
package enum NemesisKind: String, CaseIterable, Sendable {
  case kill, pause, restart, partition, oneway, delay, loss, bandwidth, duplicate, reorder
  case transfer, clock, flip, truncate, wipe, member
  case fullDisk = "full-disk"
  /// Replaces a node's data directory with an older copy, as an operator restoring a backup would.
  case oldCopy = "old-copy"
  case clone, date, container, version
  /// Sends one request that covers a very large number of keys.
  case large

  /// The network impairment that this fault requires, or nil if it is not a network fault.
  var impairment: LinkImpairmentKind? {
    switch self {
    case .partition, .oneway: .cut
    case .delay: .delay
    case .loss: .loss
    case .bandwidth: .bandwidth
    case .duplicate: .duplication
    case .reorder: .reordering
    case .kill, .pause, .restart, .transfer, .clock, .flip, .truncate, .wipe, .member, .fullDisk,
      .oldCopy, .clone, .date, .container, .version, .large:
      nil
    }
  }

  /// Returns the reason why this fault cannot be injected here, or nil if it can.
  /// - Parameter hasOtherVersion: Whether a second kvnode version is available.
  package func unavailableReason(_ network: [LinkImpairmentKind], _ hasOtherVersion: Bool = false)
    -> String?
  {
    if let impairment, !network.contains(impairment) {
      return "this network cannot do it; the other kind may (see Outcomes.md)"
    }
    return switch self {
    case .clock, .date: FakeClock.unavailableReason
    case .container: ChildProcess.containerUnavailableReason
    case .version: hasOtherVersion ? nil : "name another version's program: --other-kvnode PATH"
    case .fullDisk: TmpfsDisk.isSupported ? nil : "only root may mount a small file system"
    default: nil
    }
  }
}
