import ClientProtocol
import Determinism
import HTTPAPI
import Logging
import LoopEnvironment
import NIOCore
import NIOPosix
import NodeRuntime
import PeerSockets
import PosixStorage
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// Updates the membership after members' addresses changed while the cluster had no leader. `kvctl
/// recover address` writes the new addresses to an override file. This node connects to those
/// addresses and, if it becomes leader, proposes them as a membership change. The file is deleted
/// once a newer membership commits. Confined to the node's event loop.
final class MemberAddressUpdater {
  private let moved: MemberAddressOverrides
  private let files: PosixFileSystem
  private let loop: any EventLoop
  private let gateway: ClientAPIBackend
  private let log: Logger
  private var next: Scheduled<Void>?
  private var isStopped = false
  /// The log index of the membership that the overrides apply to.
  private var initialIndex: LogIndex?

  private static let pollInterval = TimeAmount.milliseconds(200)

  init(
    _ moved: MemberAddressOverrides, _ files: PosixFileSystem, _ gateway: ClientAPIBackend,
    on loop: any EventLoop, log: Logger
  ) {
    self.moved = moved
    self.files = files
    self.gateway = gateway
    self.loop = loop
    self.log = log
  }

  func start() {
    log.notice("using the member addresses in \(files.root)/addresses")
    poll()
  }

  func stop() {
    isStopped = true
    next?.cancel()
  }

  private func poll() {
    reconcile()
    guard !isStopped else { return }
    next = loop.scheduleTimer(in: Self.pollInterval) { [weak self] in self?.poll() }
  }

  private func reconcile() {
    guard let core = gateway.replica?.replica.state.core, let membership = core.membership,
      let index = core.configurations.effectiveIndex, index <= core.commit
    else { return }
    initialIndex = initialIndex ?? index
    let pending = moved.places.filter { member in
      membership.members[member.id].map { $0.place != member } ?? false
    }
    if !pending.isEmpty, core.isLeader {
      let call = ClientCall(
        .changeMembership(.move(pending)), timeoutMilliseconds: 1000, caller: .cluster)
      return gateway.port.submit(call, from: NoOpReplyReceiver(), tag: 0)
    }
    guard pending.isEmpty || index != initialIndex else { return }
    stop()
    log.notice("the new member addresses are committed")
    let (files, log) = (files, log)
    // Keep disk I/O off the event loop.
    NIOThreadPool.singleton.submit { _ in
      do { try MemberAddressOverrides.remove(files) } catch {
        log.warning("\(files.root): \(error)")
      }
    }
  }

  /// Discards the reply to a member address change. The reply is not needed, because the change is
  /// retried until it appears in the membership.
  private final class NoOpReplyReceiver: ClientReplyReceiver {
    func deliver(_ reply: ClientReply, tag: UInt64) {}
  }
}
