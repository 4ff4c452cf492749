import ClientProtocol
import Credentials
import Determinism
import Foundation
import Glibc
import HTTPAPI
import KeyValueStore
import Logging
import NIOCore
import NIOPosix
import RaftTypes

/// The door of a node: closed while the cluster's users must sign in.
///
/// A node that starts knows the users of its snapshot, and what the log has behind that only once a
/// leader says how much of it holds. So a file in the data directory says that the door was closed,
/// and it stays so until the node has caught up.
final class NodeDoor {
  let door: Door
  private let keeper: Keeper
  private let mark: String
  private let loop: any EventLoop
  private let log: Logger
  private var isMarked: Bool
  private var isEnabled: Bool
  /// Whether the table can be believed when it says that nobody needs to sign in.
  private var isUpToDate: Bool

  init(_ rights: RightsTable, directory: String, on loop: any EventLoop, log: Logger) {
    self.loop = loop
    self.log = log
    mark = directory + "/users-sign-in"
    isMarked = access(mark, F_OK) == 0
    isUpToDate = !isMarked
    isEnabled = rights.isEnabled
    keeper = Keeper(on: loop, clock: Self.milliseconds)
    door = Door(keeper)
    keeper.follow(rights)
    door.isClosed = rights.isEnabled || isMarked
  }

  private static func milliseconds() -> UInt64 {
    UInt64(max(0, Date().timeIntervalSince1970) * 1000)
  }

  /// - Parameter gateway: answers once this node has seen what the cluster has.
  func start(_ gateway: ClientGateway) {
    keeper.catchUp = { [weak gateway] then in
      guard let gateway else { return }
      let call = ClientCall(
        .examine(.revision(at: .zero), .linearizable), timeoutMilliseconds: 5000, caller: .cluster)
      gateway.submit(call, from: Listener { _ in then() }, tag: 0)
    }
    if !isUpToDate { catchUp(gateway) }
  }

  private func catchUp(_ gateway: ClientGateway) {
    let call = ClientCall(
      .examine(.revision(at: .zero), .linearizable), timeoutMilliseconds: 60_000, caller: .cluster)
    let listener = Listener { [weak self, weak gateway] reply in
      guard let self, let gateway else { return }
      guard case .found = reply.body else {
        self.loop.assumeIsolated().scheduleTask(in: .milliseconds(200)) { [weak self] in
          self?.catchUp(gateway)
        }
        return
      }
      self.isUpToDate = true
      self.set(self.isEnabled)
    }
    gateway.submit(call, from: listener, tag: 0)
  }

  func follow(_ rights: RightsTable) {
    keeper.follow(rights)
    isEnabled = rights.isEnabled
    set(isEnabled)
  }

  private func set(_ isEnabled: Bool) {
    door.isClosed = isEnabled || !isUpToDate
    guard isMarked != isEnabled, isEnabled || isUpToDate else { return }
    isMarked = isEnabled
    log.notice("\(isEnabled ? "users must sign in" : "nobody needs to sign in")")
    // Elsewhere: the disk may take its time.
    NIOThreadPool.singleton.submit { [mark, log] _ in
      if !Self.write(mark, isEnabled) { log.error("cannot write \(mark): errno \(errno)") }
    }
  }

  private static func write(_ mark: String, _ isEnabled: Bool) -> Bool {
    guard isEnabled else { return unlink(mark) == 0 || errno == ENOENT }
    let file = open(mark, O_CREAT | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else { return false }
    defer { close(file) }
    return fsync(file) == 0
  }

  func stop() { keeper.stop() }
}

/// Hears one answer.
final class Listener: ReplyReceiver {
  private let then: (ClientReply) -> Void

  init(_ then: @escaping (ClientReply) -> Void) { self.then = then }

  func deliver(_ reply: ClientReply, tag: UInt64) { then(reply) }
}
