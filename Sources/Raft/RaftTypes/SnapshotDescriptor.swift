/// Snapshot metadata (§7).
public struct SnapshotDescriptor: Hashable, Sendable {
  /// The last entry that the snapshot covers.
  public let position: LogPosition
  /// The log time of the last included entry.
  public let logTime: LogTime
  /// The committed configuration as of the last included entry, never a later one (pitfall 24).
  public let membership: Membership
  public let cluster: ClusterID
  /// The state hash as of the last included entry.
  public let stateHash: UInt64

  public init(
    position: LogPosition, logTime: LogTime, membership: Membership, cluster: ClusterID,
    stateHash: UInt64
  ) {
    self.position = position
    self.logTime = logTime
    self.membership = membership
    self.cluster = cluster
    self.stateHash = stateHash
  }
}
