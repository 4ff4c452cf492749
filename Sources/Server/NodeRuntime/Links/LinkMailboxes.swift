internal import ClientProtocol
internal import RaftTypes
internal import Replica

/// The only state that a `ReplicaLink` and the `ReplicaLinkRouter` share.
package struct LinkMailboxes: Sendable {
  /// From an I/O thread to the replica thread.
  enum Request: Sendable {
    /// What the link's `ReplicaPort` emits, with that port's tags.
    case input(ReplicaInput)
    case barrierPassed
    case work(@Sendable (_ respond: @escaping (Response) -> Void) -> Void)
  }

  /// From the replica thread to an I/O thread.
  enum Response: Sendable {
    case status(Status)
    case reply(OutboundClientReply)
    case notification(WatchNotification)
    case result(any Sendable, tag: UInt64)
    case task(@Sendable () -> Void)
    /// A task that the link acknowledges with `barrierPassed`.
    case barrier(@Sendable () -> Void)
  }

  /// The part of a port's state that I/O threads read without a round trip.
  struct Status: Equatable, Sendable {
    let header: ReplyHeader
    let leader: NodeID?
    let isReplayingLog: Bool

    init(of port: any ClientCallPort) {
      (header, leader, isReplayingLog) = (port.header, port.leader, port.isReplayingLog)
    }
  }

  let requests: LoopMailbox<Request>
  let responses: LoopMailbox<Response>
  let events = WatchEventBacklog()
  let calls: CallBacklog
  let node: NodeID

  init(node: NodeID, calls: CallBacklog) throws {
    self.calls = calls
    (requests, responses, self.node) = try (LoopMailbox(), LoopMailbox(), node)
  }
}
