internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes
internal import Replica

/// Intercepts the calls from the API services to the local replica, and checks every response
/// against the reference model of the store.
final class ResponseValidatingProxy: ClientCallPort {
  private let port: ReplicaPort
  private weak var world: SimulatedCluster?

  init(_ port: ReplicaPort, _ world: SimulatedCluster) { (self.port, self.world) = (port, world) }

  var header: ReplyHeader { port.header }
  var leader: NodeID? { port.leader }
  var isReplayingLog: Bool { port.isReplayingLog }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    guard let world else { return }
    port.submit(call, from: ValidatingReplyReceiver(call, receiver, world), tag: tag)
  }

  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription {
    port.subscribe(call, for: subscriber)
  }
}

private final class ValidatingReplyReceiver: ClientReplyReceiver {
  private let call: ClientCall
  private let receiver: any ClientReplyReceiver
  private unowned let world: SimulatedCluster
  private let sent: Instant
  private let acknowledged: LogIndex

  init(_ call: ClientCall, _ receiver: any ClientReplyReceiver, _ world: SimulatedCluster) {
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
      try world.oracle.responseChecker.check(bytes, by: call.caller, result, reply.header)
      // Record lease renewals only for commands without an idempotency key. A retry with a key
      // returns the cached first response and does not extend the lease.
      if let command = try? Command(decoding: bytes), command.key == nil {
        try world.recordLeaseRenewal(command, result, since: sent)
      }
    case (.read(let query, _), .range(let page)):
      try world.oracle.responseChecker.check(query, page, reply.header)
      try world.oracle.responseChecker.checkPermission(
        to: query, of: call.caller, isDenied: false, reply.header)
    case (.examine, .found): break
    case _: return
    }
    try world.oracle.recordResponse(reply.header)
    if case .write = call.request { return }
    if case .examine(_, .stale) = call.request { return }
    guard reply.header.index >= acknowledged else {
      throw SimulationViolation(
        "services: \(reply.header.node) reads at \(reply.header.index) < \(acknowledged)")
    }
  }
}
