import ClientProtocol
import Determinism
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import PeerProtocol
import PosixStorage
internal import ProcessSupport
import RaftTypes
import Replica
import WriteAheadLog

/// Runs the `RecoveryEpochMonitor`, which detects that a disaster recovery has replaced this node's
/// cluster, and saves the monitor's state. Confined to the node's event loop.
///
/// When a replacement is detected, the node is suspended without waiting for the disk. An
/// operator's decision to ignore the replacement takes effect only after it is saved. A disk
/// failure therefore never leaves a replaced node serving clients.
final class RecoveryEpochService {
  private struct DismissRequest {
    let epoch: ClusterID
    let completion: (ClientError?) -> Void
  }

  /// The maximum number of `dismiss` requests that may wait for a disk write to finish.
  private static let queueCapacity = 16

  private(set) var monitor: RecoveryEpochMonitor
  /// Called when the monitor's warnings, or its finding that a disaster recovery has replaced this
  /// cluster, may have changed.
  var didChange: (SupersedingEpoch?) -> Void = { _ in }
  private let files: PosixFileSystem
  private let loop: any EventLoop
  private let log: Logger
  private var saved: RecoveryEpochFile
  private var waiting: [DismissRequest] = []
  /// The disk write of the monitor's state that is in progress, if any. Only one runs at a time.
  private var saving: EventLoopFuture<Void>?
  private var hasFailed = false
  private var isStopped = false

  init(_ disk: RecoveredNodeStorage, on loop: any EventLoop, log: Logger) {
    let identity = disk.recovery.identity
    monitor = RecoveryEpochMonitor(disk.epochs, node: identity.node, disk: identity.incarnation)
    saved = disk.epochs
    files = disk.files
    self.loop = loop
    self.log = log
    if let supersession = monitor.supersession { log.error("this node \(supersession.warning)") }
  }

  func observe(_ observation: RecoveryEpochMismatch, in membership: Membership?) {
    switch monitor.observe(observation, in: membership, at: BootClock.now()) {
    case .superseded(let supersession)?:
      log.error("this node \(supersession.warning)")
      save()
    case .alert(let warning)?: log.error("this node \(warning)")
    case nil: return
    }
    didChange(monitor.supersession)
  }

  func forget(_ member: NodeID) { monitor.forget(member) }

  /// Expires old alerts about other recovery epochs, and retries saving the monitor's state if that
  /// failed. Called once a second.
  func update() {
    monitor.expire(at: BootClock.now())
    save()
  }

  /// Handles an operator's request to ignore another recovery epoch (a cluster generation created
  /// by disaster recovery).
  ///
  /// - Parameter completion: Called with nil once the decision is durable and in effect, or with an
  ///   error if it failed.
  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    guard !isStopped, waiting.count < Self.queueCapacity else {
      let message = "this node is stopping, or its disk does not respond; repeat the command"
      return completion(ClientError(.overloaded, message, outcome: .notApplied, retryable: true))
    }
    waiting.append(DismissRequest(epoch: epoch, completion: completion))
    save()
  }

  /// Stops saving the epoch record. The future completes when any write in progress has finished.
  func stop() -> EventLoopFuture<Void> {
    isStopped = true
    return saving ?? loop.makeSucceededVoidFuture()
  }

  private func save() {
    guard saving == nil, !isStopped, !waiting.isEmpty || monitor.record != saved else { return }
    var record = monitor.record
    var accepted: [DismissRequest] = []
    var rejected: [(DismissRequest, ClientError)] = []
    for dismissal in waiting {
      do throws(RecoveryEpochFile.IgnoreEpochError) {
        try record.dismiss(dismissal.epoch)
        accepted.append(dismissal)
      } catch {
        rejected.append((dismissal, .badRequest(error.description)))
      }
    }
    waiting = []
    if !accepted.isEmpty || record != saved { write(record, for: accepted) }
    // Call the completions last: a completion may start the connection's next request and so
    // reenter this method.
    for (dismissal, error) in rejected { dismissal.completion(error) }
  }

  private func write(_ record: RecoveryEpochFile, for dismissals: [DismissRequest]) {
    let done = loop.makePromise(of: Void.self)
    saving = done.futureResult
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [files] in try record.write(files) }
      .assumeIsolated().whenComplete { result in
        var failure: ClientError?
        switch result {
        case .success: self.didSave(record, dismissals.map(\.epoch))
        case .failure(let error): failure = self.didFail(error)
        }
        self.saving = nil
        for dismissal in dismissals { dismissal.completion(failure) }
        if failure == nil || !self.waiting.isEmpty { self.save() }
        done.succeed()
      }
  }

  private func didSave(_ record: RecoveryEpochFile, _ dismissed: [ClusterID]) {
    (saved, hasFailed) = (record, false)
    for epoch in dismissed {
      // The error can be ignored, because `save()` already dismissed this epoch successfully on a
      // copy of the monitor's record.
      try? monitor.dismiss(epoch)
      log.notice("dismissed recovery \(epoch.epochText)")
    }
    if !dismissed.isEmpty { didChange(monitor.supersession) }
  }

  private func didFail(_ error: any Error) -> ClientError {
    let message = "cannot write the file epochs in \(files.root): \(error); check the disk"
    if !hasFailed { log.error("\(message)") }
    hasFailed = true
    // Report the outcome as unknown: the write may have replaced the file and failed only when
    // syncing the directory.
    return ClientError(.internalError, message, outcome: .unknown, retryable: false)
  }
}
