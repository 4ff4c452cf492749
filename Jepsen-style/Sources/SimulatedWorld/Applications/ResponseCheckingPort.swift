internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes
internal import Replica

/// Checks every response that a service gets from its node against the reference store.
final class ResponseCheckingPort: ClientCallPort {
  private let port: ReplicaPort
  private weak var world: SimulatedCluster?

  init(_ port: ReplicaPort, _ world: SimulatedCluster) { (self.port, self.world) = (port, world) }

  var header: ReplyHeader { port.header }
  var leader: NodeID? { port.leader }
  var isReplayingLog: Bool { port.isReplayingLog }

  func submit(_ call: ClientCall, from receiver: any ReplyReceiver, tag: UInt64) {
    guard let world else { return }
    port.submit(call, from: CheckingReplyReceiver(call, receiver, world), tag: tag)
  }

  func subscribe(_ call: ClientCall, for subscriber: any Subscriber) -> any Subscription {
    port.subscribe(call, for: subscriber)
  }
}

private final class CheckingReplyReceiver: ReplyReceiver {
  private let call: ClientCall
  private let receiver: any ReplyReceiver
  private unowned let world: SimulatedCluster
  private let sent: Instant
  private let acknowledged: LogIndex

  init(_ call: ClientCall, _ receiver: any ReplyReceiver, _ world: SimulatedCluster) {
    (self.call, self.receiver, self.world) = (call, receiver, world)
    (sent, acknowledged) = (world.now, world.oracle.acknowledged)
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    world.runCheck { () throws(SimulationViolation) in try check(reply) }
    receiver.deliver(reply, tag: tag)
  }

  private func check(_ reply: ClientReply) throws(SimulationViolation) {
    switch (call.request, reply.body) {
    case (.write(let bytes), .written(let result)):
      try world.oracle.responseChecker.check(bytes, by: call.caller, result, reply.stamp)
      // A retry returns the first attempt's response, so it does not extend the lease's guaranteed
      // lifetime.
      if let command = try? Command(decoding: bytes), command.key == nil {
        try world.recordLeaseRenewal(command, result, since: sent)
      }
    case (.read(let query, _), .range(let page)):
      try world.oracle.responseChecker.check(query, page, reply.stamp)
      try world.oracle.responseChecker.checkPermission(
        to: query, of: call.caller, isDenied: false, reply.stamp)
    case (.examine, .found): break
    case _: return
    }
    try world.oracle.recordResponse(reply.stamp)
    if case .write = call.request { return }
    if case .examine(_, .stale) = call.request { return }
    guard reply.stamp.index >= acknowledged else {
      throw SimulationViolation(
        "services: \(reply.stamp.node) reads at \(reply.stamp.index) < \(acknowledged)")
    }
  }
}
