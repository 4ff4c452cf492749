internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
package import RaftTypes
package import WriteAheadLog

/// The storage thread's progress in rewriting data files that were deleted or changed.
package enum FileLossEvent: Hashable, Sendable {
  case lost(FileLoss)
  /// A lost file cannot be copied, so the storage thread needs the replica's state in a
  /// `StorageJob.rewrite`. `adoptions` counts the snapshots registered with the log so far.
  case stateNeeded(adoptions: Int)
  case stateWritten(SnapshotDescriptor)
  case rewritten
}

/// Reports lost files, and supplies the state from which the storage thread writes them again.
struct FileLossMonitor: Sendable {
  private(set) var current: (loss: FileLoss, since: Instant)?
  private var last: (path: String, at: Instant)?
  private(set) var request: Int?

  /// Whether the node should be treated like one with a hung disk.
  func isStuck(at now: Instant) -> Bool {
    current.map { now >= $0.since + LeaderEligibilityTracker.hangTimeout } ?? false
  }

  mutating func handle(
    _ event: FileLossEvent, _ snapshots: inout SnapshotCoordinator, _ node: inout ReplicaState
  ) {
    switch event {
    case .lost(let loss):
      current = (loss, current?.since ?? node.now)
      node.effects.events.append(.lostFiles(loss))
    case .stateNeeded(let adoptions): request = adoptions
    case .stateWritten(let snapshot):
      guard node.core.isStateValid, snapshot.position.index <= node.store.appliedIndex else {
        return
      }
      snapshots.repairer.supersede(through: snapshot.position)
      node.queue.inputs.append(.snapshotTaken(snapshot))
    case .rewritten:
      last = current.map { ($0.loss.path, node.now) }
      current = nil
      node.effects.events.append(.rewroteFiles)
    }
  }

  /// Sends the storage thread the `StateImage` that it requested. Call this after the step's last
  /// log write, which the image must include.
  mutating func supplyState(_ node: inout ReplicaState, backlog: ArraySlice<Entry>) {
    guard let image = StateImage(node, backlog: backlog, adoptions: request.take()) else { return }
    node.effects.storage.append(.rewrite(image))
  }

  func addCondition(to status: inout NodeStatus, at now: Instant) {
    if let loss = current?.loss {
      let obstacle = loss.obstacle.map { ", which fails: \($0.prefix(200))" } ?? ""
      let message =
        "has lost \(loss.path) and perhaps other files, and stores nothing until it has written "
        + "them again\(obstacle)"
      // The disk itself is not why the writes wait.
      status.conditions.removeAll { $0.code == .diskHung }
      status.conditions.append(NodeCondition(.filesLost, message))
    } else if let last, now < last.at + Limits.fileLossWarningDuration {
      let message = "has written its files again, after something deleted or changed \(last.path)"
      status.conditions.append(NodeCondition(.filesRewritten, message))
    }
  }
}
