internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// An idle log records its end. The sync of that record runs on a background thread, which is slow
// here: it ends with the next disk probe, so that crashes often meet an unsynced record.
extension SimulatedCluster {
  func writeSyncedEnd(_ node: SimulatedNode, _ process: NodeProcess) {
    let isWritable = node.disk.capacity == .max && !node.disk.failsNextWrite
    if let end = process.storage.takeSyncedEnd() { process.unsyncedEnds.append(end) }
    process.storage.writeSyncedEnd()
    if !isWritable { process.idleProbes = nil }
  }

  func diskProbeDone(_ node: SimulatedNode, began: Instant) throws(SimulationViolation) {
    if let process = node.process {
      if hasUnreliableDisk(node) || node.disk.failsNextSync { process.idleProbes = nil }
      if let end = process.storage.takeSyncedEnd() { process.unsyncedEnds.append(end) }
      for end in process.unsyncedEnds { try? end.sync(on: node.disk) }
      process.unsyncedEnds = []
      process.idleProbes? += 1
      // On a slow disk, several probes can end with the write.
      // A run that deletes files may have deleted the record just now.
      if process.idleProbes == 5, !parameters.deletesFiles { try checkIdleLog(node, process) }
    }
    enqueue(.diskProbed(.synced(in: now.since(began))), to: node)
  }

  /// Checks that a power loss would now leave proof that the idle log's last batch was synced.
  private func checkIdleLog(_ node: SimulatedNode, _ process: NodeProcess)
    throws(SimulationViolation)
  {
    // Only a leader can tell whether a corrupt end was torn, or can resend a lost one.
    let log = process.replica.state.core.log
    guard log.faulty.isEmpty, log.last == process.storage.synced, !process.storage.isFull else {
      return
    }
    // A batch that is still in progress may have synced already.
    guard process.acknowledgedEnd == log.last else { return }
    let recorded = SyncedEndFile.read(node.disk.afterCrash(.nothing)) ?? .origin
    guard recorded < process.storage.synced else { return }
    let isInherited = node.runID > 1 && SyncedEndFile.read(node.disk) == process.storage.synced
    guard !isInherited, !parameters.weights.hasDecay, !parameters.weights.hasFailingWrites else {
      return exempt(.idleEndNotRecorded)
    }
    throw SimulationViolation(
      "\(node.id) is idle at \(process.storage.synced), but its recorded end is \(recorded)")
  }

  /// Checks that a start takes no entry up to the recorded end for a torn write.
  func checkRecordedEnd(_ node: SimulatedNode, _ recovery: Recovery) throws(SimulationViolation) {
    guard let end = SyncedEndFile.read(node.disk), let torn = recovery.possiblyTornFrom,
      torn <= end.index, recovery.slots.contains(where: { $0.position == end })
    else { return }
    throw SimulationViolation("\(node.id) had recorded \(end), but takes \(torn) for torn")
  }
}
