internal import Determinism
internal import Faults
internal import RaftTypes
internal import SimulatedStorage

// Corrupts disk sectors, but only in ways that Quoin is designed to survive. Data that may have
// been acknowledged always stays intact on another disk. If metadata is stored twice on a disk,
// only one copy is damaged.
extension SimulatedCluster {
  private struct SectorLocation: Hashable {
    let path: String
    let sector: Int
  }

  /// Corrupts the node's disk now, or at its next start if it is down.
  func corrupt(_ node: SimulatedNode, _ corruption: SectorCorruption) {
    guard node.isUp else {
      node.pendingCorruption.append(corruption)
      return
    }
    corruptNow(node, corruption, isStarting: false)
  }

  /// Applies the corruption that was injected while the node was down.
  func applyPendingCorruption(_ node: SimulatedNode) {
    let pending = node.pendingCorruption
    node.pendingCorruption = []
    for corruption in pending { corruptNow(node, corruption, isStarting: true) }
  }

  private func corruptNow(_ node: SimulatedNode, _ corruption: SectorCorruption, isStarting: Bool) {
    guard !node.isPermanentlyDown, !hasUnreliableDisk(node) else { return }
    let contents = RecoverableDiskContents(node.disk)
    let others = reliableDisks(besides: node)
    var locations = corruptibleLogSectors(node, contents, others)
    // Inject corruption into snapshots and mirrored metadata files only while the node starts. On a
    // running node, a later torn write could also destroy the file's intact copy.
    if isStarting {
      locations +=
        corruptibleMirroredSectors(node) + corruptibleSnapshotSectors(node, contents, others)
    }
    guard !locations.isEmpty else { return }
    let chosen = locations.filter { _ in diskRandom.chance(parameters.decayPerMille, in: 1000) }
    var lost: Set<SectorLocation> = []
    for location in chosen.isEmpty ? [locations.pick(&diskRandom)] : chosen {
      guard let inode = node.disk.inode(location.path),
        leavesOtherCopyIntact(location, inode, contents, lost)
      else {
        continue
      }
      let sectors = max(1, inode.content.count / SimulatedInode.sector)
      let other = Int(diskRandom.below(UInt64(sectors)))
      guard inode.corrupt(location.sector, corruption, from: other, &diskRandom) else { continue }
      lost.insert(location)
      node.disk.counts.add(corruption.faultClass)
      note("\(node.id)", "\(corruption) in sector \(location.sector) of \(location.path)")
    }
  }

  // The sectors of log records whose entries are durable on another disk.
  private func corruptibleLogSectors(
    _ node: SimulatedNode, _ contents: RecoverableDiskContents,
    _ others: [(node: SimulatedNode, survey: RecoverableDiskContents)]
  ) -> [SectorLocation] {
    var locations: [SectorLocation] = []
    // Two records can share a sector. Such a sector may be corrupted only if both records are
    // durable on another disk.
    var forbidden: Set<SectorLocation> = []
    let othersFormQuorum = isQuorum(others)
    for record in contents.records {
      let isSafe =
        (othersFormQuorum || !record.containsMembership)
        && record.positions.allSatisfy { position in
          position.index <= node.synced.index
            && others.contains { isDurable($0.node, $0.survey, position) }
        }
      for sector in record.sectors {
        let location = SectorLocation(path: record.path, sector: sector)
        if isSafe { locations.append(location) } else { forbidden.insert(location) }
      }
    }
    var seen: Set<SectorLocation> = []
    return locations.filter { !forbidden.contains($0) && seen.insert($0).inserted }
  }

  /// Whether the entry at this position is recoverable from the disk, even after a crash.
  func isDurable(
    _ node: SimulatedNode, _ contents: RecoverableDiskContents, _ position: LogPosition
  ) -> Bool {
    contents.canRecover(position)
      && (contents.covers(position.index)
        || (position.index <= node.synced.index && !node.isReplacing(position.index)))
  }

  // Returns the sectors of the identity and hard state files, each of which stores two copies.
  // Skips a file whose copies differ, as after a torn write.
  private func corruptibleMirroredSectors(_ node: SimulatedNode) -> [SectorLocation] {
    ["identity", "ballot"].flatMap { path -> [SectorLocation] in
      guard let content = node.disk.inode(path)?.content,
        content.count == 2 * SimulatedInode.sector,
        content.prefix(SimulatedInode.sector).elementsEqual(content.suffix(SimulatedInode.sector))
      else { return [] }
      return [SectorLocation(path: path, sector: 0), SectorLocation(path: path, sector: 1)]
    }
  }

  // Returns the newest snapshot's sectors if they are safe to corrupt. The node must be able to
  // rebuild its state from an older snapshot and the log, and a peer must have a snapshot that is
  // at least as recent.
  private func corruptibleSnapshotSectors(
    _ node: SimulatedNode, _ contents: RecoverableDiskContents,
    _ others: [(node: SimulatedNode, survey: RecoverableDiskContents)]
  ) -> [SectorLocation] {
    guard contents.snapshots.count > 1, let newest = contents.snapshots.last,
      others.contains(where: { $0.survey.covers(newest.index) }),
      contents.snapshots.allSatisfy({ contents.hasInLog($0) })
    else { return [] }
    let path = "snapshots/snapshot-\(newest.index.number)-\(newest.term.number)"
    guard let inode = node.disk.inode(path) else { return [] }
    return (0..<(inode.content.count + SimulatedInode.sector - 1) / SimulatedInode.sector).map {
      SectorLocation(path: path, sector: $0)
    }
  }

  // Whether metadata that is stored twice would keep one intact copy if this sector were corrupted.
  private func leavesOtherCopyIntact(
    _ location: SectorLocation, _ inode: SimulatedInode, _ contents: RecoverableDiskContents,
    _ lost: Set<SectorLocation>
  ) -> Bool {
    func isLost(_ sector: Int) -> Bool {
      lost.contains(SectorLocation(path: location.path, sector: sector))
    }
    // A file's first two sectors mirror each other (segment header, hard state or disk identity),
    // so never corrupt both.
    if location.sector < 2 {
      let mirror = 1 - location.sector
      if inode.corruptSectors.contains(mirror) || isLost(mirror) { return false }
    }
    return contents.records.allSatisfy { record in
      guard record.path == location.path,
        location.sector == record.head || location.sector == record.copy
      else { return true }
      return record.hasBothIdentities && !isLost(record.head) && !isLost(record.copy)
    }
  }
}

extension SectorCorruption {
  fileprivate var faultClass: FaultClass {
    switch self {
    case .rot: .bitRot
    case .misdirected: .misdirectedWrite
    case .stale: .staleBlock
    case .unreadable: .readError
    }
  }
}
