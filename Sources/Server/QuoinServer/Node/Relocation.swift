import ClientProtocol
import Determinism
import HTTPAPI
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import PeerSockets
import PosixStorage
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// Members that moved while there was no leader. This node looks for them where an operator has
/// said (`kvctl recover address`); whoever comes to lead puts that into the membership. The note
/// goes when there is a newer membership than the one it was written beside. On the node's event
/// loop.
final class Relocation {
  private let moved: MovedMembers
  private let files: PosixFileSystem
  private let loop: any EventLoop
  private let gateway: ClientGateway
  private let log: Logger
  private var next: Scheduled<Void>?
  private var isOver = false
  /// Where the membership stands in the log that the note speaks of.
  private var first: LogIndex?

  private static let pause = TimeAmount.milliseconds(200)

  init(
    _ moved: MovedMembers, _ files: PosixFileSystem, _ gateway: ClientGateway,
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
    look()
  }

  func stop() {
    isOver = true
    next?.cancel()
  }

  private func look() {
    settle()
    guard !isOver else { return }
    next = loop.assumeIsolated().scheduleTask(in: Self.pause) { [weak self] in self?.look() }
  }

  private func settle() {
    guard let core = gateway.replica?.replica.state.core, let membership = core.membership,
      let index = core.configurations.effectiveIndex, index <= core.commit
    else { return }
    first = first ?? index
    let pending = moved.places.filter { place in
      membership.members[place.id].map { $0.place != place } ?? false
    }
    if !pending.isEmpty, core.isLeader {
      let call = ClientCall(
        .changeMembership(.move(pending)), timeoutMilliseconds: 1000, caller: .cluster)
      return gateway.port.submit(call, from: Nobody(), tag: 0)
    }
    guard pending.isEmpty || index != first else { return }
    stop()
    log.notice("the new member addresses are committed")
    let (files, log) = (files, log)
    // It waits for the disk.
    NIOThreadPool.singleton.submit { _ in
      do { try MovedMembers.remove(files) } catch { log.warning("\(files.root): \(error)") }
    }
  }

  /// The change is seen in the membership, and asked for again until then.
  private final class Nobody: ReplyReceiver {
    func deliver(_ reply: ClientReply, tag: UInt64) {}
  }
}
