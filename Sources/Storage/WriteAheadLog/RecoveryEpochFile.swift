internal import BinaryCodec
package import RaftTypes

/// Evidence that the cluster went through disaster recovery without this node. It consists of a
/// recovery epoch (cluster generation) newer than this node's, and the voter at whose network
/// address that epoch was seen.
package struct SupersedingEpoch: Hashable, Sendable {
  package let epoch: ClusterID
  package let voter: NodeID

  package init(by epoch: ClusterID, at voter: NodeID) { (self.epoch, self.voter) = (epoch, voter) }
}

/// The contents of the data directory's `epochs` file: the newer recovery epochs that this node has
/// detected, and those that an operator has told it to ignore (dismissed).
///
///     cluster NUMBER EPOCH ID
///     superseded EPOCH ID VOTER
///     dismissed EPOCH ID
///
/// The first line is the node's own recovery epoch when the file was written. If a recovery,
/// restore or rejoin later changes that epoch, the `superseded` lines are ignored, so the file need
/// not be rewritten.
package struct RecoveryEpochFile: Hashable, Sendable {
  /// Thrown when an operator's request to ignore a recovery epoch is rejected.
  package struct IgnoreEpochError: Error, Hashable, CustomStringConvertible {
    package let description: String
  }

  /// This node's cluster ID, including its recovery epoch.
  package let cluster: ClusterID
  package private(set) var supersessions: [SupersedingEpoch] = []
  package private(set) var dismissed: [ClusterID] = []

  package init(of cluster: ClusterID) { self.cluster = cluster }

  /// Records that a newer recovery epoch (cluster generation) exists. Does nothing if the epoch is
  /// already recorded, an operator has dismissed it, or the list is full. An epoch omitted from a
  /// full list is detected again later, and can be added once a dismissal frees space.
  /// - Returns: whether the epoch was added.
  package mutating func add(_ new: SupersedingEpoch) -> Bool {
    guard !dismissed.contains(new.epoch), supersessions.count < Limits.supersessions,
      !supersessions.contains(where: { $0.epoch == new.epoch })
    else { return false }
    supersessions.append(new)
    return true
  }

  /// Records an operator's decision that this node should ignore the recovery epoch `epoch`.
  /// Idempotent.
  package mutating func dismiss(_ epoch: ClusterID) throws(IgnoreEpochError) {
    guard epoch != cluster, epoch.epoch >= cluster.epoch else {
      throw IgnoreEpochError(
        description:
          "cannot dismiss recovery \(epoch.epochText) on a node that is in \(cluster.epochText): "
          + "specify a later epoch or another recovery, as kvctl status shows it")
    }
    guard !dismissed.contains(epoch) else { return }
    guard dismissed.count < Limits.dismissedEpochs else {
      throw IgnoreEpochError(
        description:
          "this node has dismissed \(dismissed.count) epochs, which is the limit: stop it, and "
          + "remove old lines from the file \(OnDiskFormat.epochFile) in its data directory")
    }
    dismissed.append(epoch)
    supersessions.removeAll { $0.epoch == epoch }
  }

  /// Reads the record for a node of `cluster`. Returns an empty record if there is no file.
  package static func read(
    _ files: some FileSystem, of cluster: ClusterID
  ) throws(LogError) -> RecoveryEpochFile {
    let bytes: [UInt8]
    do throws(FileSystemError) {
      let file = try files.open(OnDiskFormat.epochFile)
      bytes = try file.read(min(try file.size(), Limits.epochFile), at: 0)
    } catch {
      if case .notFound = error { return RecoveryEpochFile(of: cluster) }
      throw LogError(error)
    }
    let stored = try parse(String(decoding: bytes, as: UTF8.self))
    guard stored.cluster != cluster else { return stored }
    var record = RecoveryEpochFile(of: cluster)
    record.dismissed = stored.dismissed.filter {
      $0.number == cluster.number && $0.epoch >= cluster.epoch && $0 != cluster
    }
    return record
  }

  /// Atomically replaces the `epochs` file and syncs it to disk.
  package func write(_ files: some FileSystem) throws(LogError) {
    var text = "cluster \(cluster.number) \(cluster.epoch) \(cluster.epochID)\n"
    for entry in supersessions {
      text += "superseded \(entry.epoch.epoch) \(entry.epoch.epochID) \(entry.voter.number)\n"
    }
    for epoch in dismissed { text += "dismissed \(epoch.epoch) \(epoch.epochID)\n" }
    try files.replace(OnDiskFormat.epochFile, with: Array(text.utf8))
  }

  private static func parse(_ text: String) throws(LogError) -> RecoveryEpochFile {
    var record: RecoveryEpochFile?
    for (index, line) in text.split(separator: "\n").enumerated() {
      let fields = line.split(separator: " ")
      let numbers = fields.dropFirst().compactMap { UInt64($0) }
      guard numbers.count == fields.count - 1 else { throw corruptionError(line: index + 1) }
      func epoch(of number: UInt64, at first: Int) -> ClusterID {
        ClusterID(number, epoch: numbers[first]).with(epochID: numbers[first + 1])
      }
      if fields[0] == "cluster", numbers.count == 3, record == nil {
        record = RecoveryEpochFile(of: epoch(of: numbers[0], at: 1))
      } else if fields[0] == "superseded", numbers.count == 3, let own = record?.cluster {
        _ = record?.add(SupersedingEpoch(by: epoch(of: own.number, at: 0), at: NodeID(numbers[2])))
      } else if fields[0] == "dismissed", numbers.count == 2, let own = record?.cluster {
        record?.dismissed.append(epoch(of: own.number, at: 0))
      } else {
        throw corruptionError(line: index + 1)
      }
    }
    guard let record else { throw corruptionError(line: 1) }
    return record
  }

  private static func corruptionError(line: Int) -> LogError {
    .damaged(
      CorruptionReport(
        path: OnDiskFormat.epochFile, offset: 0, finding: "line \(line) is invalid",
        remedy:
          "copy the file from another member, or remove it; the node then forgets which recovery "
          + "epochs supersede it and which were dismissed"))
  }
}
