internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes
internal import Replica

/// Checks every response that a service gets from its node against the reference store.
final class InspectedPort: CallPort {
  private let port: ReplicaPort
  private weak var world: World?

  init(_ port: ReplicaPort, _ world: World) { (self.port, self.world) = (port, world) }

  var stamp: ReplyStamp { port.stamp }
  var leader: NodeID? { port.leader }
  var isRewound: Bool { port.isRewound }

  func submit(_ call: ClientCall, from receiver: any ReplyReceiver, tag: UInt64) {
    guard let world else { return }
    port.submit(call, from: Inspection(call, receiver, world), tag: tag)
  }

  func subscribe(_ call: ClientCall, for subscriber: any Subscriber) -> any Subscription {
    port.subscribe(call, for: subscriber)
  }
}

private final class Inspection: ReplyReceiver {
  private let call: ClientCall
  private let receiver: any ReplyReceiver
  private unowned let world: World
  private let sent: Instant
  private let acknowledged: LogIndex

  init(_ call: ClientCall, _ receiver: any ReplyReceiver, _ world: World) {
    (self.call, self.receiver, self.world) = (call, receiver, world)
    (sent, acknowledged) = (world.now, world.oracle.acknowledged)
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    world.checking { () throws(Violation) in try check(reply) }
    receiver.deliver(reply, tag: tag)
  }

  private func check(_ reply: ClientReply) throws(Violation) {
    switch (call.request, reply.body) {
    case (.write(let bytes), .written(let result)):
      try world.oracle.book.check(bytes, by: call.caller, result, reply.stamp)
      // The response to a retry is that of the first attempt, and promises nothing new.
      if let command = try? Command(decoding: bytes), command.key == nil {
        try world.notePromise(command, result, since: sent)
      }
    case (.read(let query, _), .range(let page)):
      try world.oracle.book.check(query, page, reply.stamp)
      try world.oracle.book.checkRight(to: query, of: call.caller, isRefused: false, reply.stamp)
    case (.examine, .found): break
    case _: return
    }
    try world.oracle.answered(reply.stamp)
    if case .write = call.request { return }
    if case .examine(_, .stale) = call.request { return }
    guard reply.stamp.index >= acknowledged else {
      throw Violation(
        "services: \(reply.stamp.node) reads at \(reply.stamp.index) < \(acknowledged)")
    }
  }
}
