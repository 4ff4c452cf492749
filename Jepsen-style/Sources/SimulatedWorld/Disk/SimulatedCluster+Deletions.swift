internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Clean-up jobs on running nodes, and their property: deleted files lose no acknowledged write if
// the nodes run until they have noticed and rewritten them.
//
// So no crash hits a node between a deletion and the end of its next check. Every other fault does,
// and so does a clean stop. Afterwards, each start checks that the node has all that it had synced.
extension SimulatedCluster {
  private enum CleanUp: CaseIterable {
    case segments, newestSegment, someFiles, subdirectory, everything, rotation, truncation
  }

  /// Two probes, a full disk's retry, and the copies on a slow disk.
  private static var rewriteTimeout: TimeSpan { .seconds(30) }

  func startCleanUps(seed: UInt64) {
    if parameters.deletesFiles { scheduleCleanUp(SeededRandom(seed: seed ^ 0x6465_6c65_7465)) }
  }

  private func scheduleCleanUp(_ random: SeededRandom) {
    var random = random
    // Half of the jobs come soon enough to interrupt a rewrite.
    let pause = random.span(from: .zero, to: .milliseconds(random.chance(1, in: 2) ? 2000 : 8000))
    schedule(at: now + pause) { [unowned self] in
      guard isSafetyPhase else { return }
      let count = [1, 2, nodes.count, nodes.count].pick(&random)
      let (job, victims) = (CleanUp.allCases.pick(&random), nodes.shuffled(&random).prefix(count))
      let hit = victims.filter { cleanUp(job, on: $0, &random) }
      if hit.count == nodes.count { reach(.filesDeletedOnAllNodes) }
      for node in hit where random.chance(1, in: 6) {
        restart(node, downtime: .milliseconds(100))
      }
      scheduleCleanUp(random)
    }
  }

  private func cleanUp(_ job: CleanUp, on node: SimulatedNode, _ random: inout SeededRandom) -> Bool
  {
    guard let process = node.process else { return false }
    let all = node.disk.files.map(\.path)
    let segments = all.filter { $0.hasSuffix(".log") }.sorted { ($0.count, $0) < ($1.count, $1) }
    let paths: [String] =
      switch job {
      case .segments, .rotation: segments
      case .newestSegment: Array(segments.suffix(1))
      case .someFiles, .truncation: all.filter { _ in random.chance(1, in: 3) }
      case .subdirectory: [["wal", "snapshots"].pick(&random)]
      case .everything: all + ["wal", "snapshots"]
      }
    note("!!", "\(node.id) loses files: \(job) \(paths)")
    if process.storage.loss != nil { reach(.filesDeletedDuringRewrite) }
    for path in paths {
      if job == .truncation { node.disk.truncate(path) } else { node.disk.delete(path) }
      if job == .rotation { node.disk.setBytes(path, []) }
    }
    process.storage.noteDeletion()
    return true
  }

  /// Does what the probe of the disk asks of the storage thread.
  func checkFiles(of node: SimulatedNode) throws(SimulationViolation) {
    guard let storage = node.process?.storage else { return }
    if parameters.deletesFiles {
      storage.submit(.checkFiles)
      beginStorage(node)
    } else if node.disk.files.contains(where: {
      $0.path.hasSuffix(".log") && !$0.inode.corruptSectors.isEmpty
    }) {
      // A record that has lost both headers looks overwritten, and would start a rewrite.
      return
    } else if let loss = storage.checkFilesAtOnce() {
      throw SimulationViolation("\(node.id) misses \(loss.path), which nobody has deleted")
    }
  }

  /// Checks that nothing completes while files are lost, and tries a power loss right afterwards.
  func checkRewrite(_ results: [ReplicaInput], of node: SimulatedNode) throws(SimulationViolation) {
    guard parameters.deletesFiles, let storage = node.process?.storage else { return }
    for result in results {
      switch result {
      case .files(.lost(let loss)):
        storage.hasReportedLoss = true
        if loss.obstacle != nil { reach(.rewriteDelayed) }
      case .files(.stateWritten): reach(.filesRewrittenFromMemory)
      case .files(.rewritten):
        storage.hasReportedLoss = false
        reach(.filesRewritten)
        if isSafetyPhase, diskRandom.chance(1, in: 2) { node.pendingCrash = .power }
      case .logSynced where storage.hasReportedLoss, .hardStateSaved where storage.hasReportedLoss:
        throw SimulationViolation("\(node.id) reports \(result) while its files are lost")
      case _: break
      }
    }
  }

  /// Runs the storage thread's last tasks, as a stopping process does.
  func rewriteBeforeExit(_ node: SimulatedNode, _ process: NodeProcess) {
    guard parameters.deletesFiles else { return }
    if node.awaitsRewrite {
      reach(.filesRewrittenAtStop)
      // A node that stops on a full disk would not have run until it had rewritten its files.
      node.disk.capacity = .max
    }
    process.storage.finish(with: process.replica.shutdownTasks)
    node.synced = process.storage.synced
    node.hardState = process.storage.hardState ?? node.hardState
    runCheck { () throws(SimulationViolation) in
      guard let loss = process.storage.loss else { return }
      throw SimulationViolation("\(node.id) stops without \(loss)")
    }
  }

  /// Requires every node to rewrite its files by itself, once its disk and process can work.
  func awaitRewrites() throws(SimulationViolation) {
    guard nodes.contains(where: \.awaitsRewrite) else { return }
    for node in nodes { node.disk.capacity = .max }
    let busy = nodes.map { max($0.stalledUntil, $0.syncEnd, $0.pausedUntil ?? now) }.max() ?? now
    try run(until: max(now, busy) + Self.rewriteTimeout) {
      !self.nodes.contains(where: \.awaitsRewrite)
    }
    for node in nodes where node.awaitsRewrite {
      throw SimulationViolation(
        "\(node.id) does not rewrite \(String(describing: node.process?.storage.loss))")
    }
  }
}

extension SimulatedNode {
  var awaitsRewrite: Bool { process?.storage.awaitsRewrite == true }
}
