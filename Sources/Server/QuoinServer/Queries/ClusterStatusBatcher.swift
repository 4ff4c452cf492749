import ClientProtocol
import NIOCore
import RaftTypes

/// A port that limits the rate of cluster status requests, each of which takes work on every node.
/// Waiting requests of one caller share a reply; other calls pass through. Confined to the replica
/// thread.
///
/// Unlike `QueryCoalescer`, it lets rounds overlap, because a round is slow while a member is down.
final class ClusterStatusBatcher: ClientCallPort {
  /// The minimum time between two status requests to the cluster: many times the CPU time that one
  /// takes, yet unnoticeable to a client.
  static let interval = TimeAmount.milliseconds(5)

  private final class Batch: ClientReplyReceiver {
    var timeoutMilliseconds: UInt32 = 0
    var waiters: [(receiver: any ClientReplyReceiver, tag: UInt64)] = []

    func deliver(_ reply: ClientReply, tag _: UInt64) {
      for (receiver, tag) in waiters { receiver.deliver(reply, tag: tag) }
    }
  }

  private let port: any ClientCallPort
  private let loop: any EventLoop
  /// Keyed by caller, because the replica authorizes each call.
  private var batches: [Caller?: Batch] = [:]
  private var callers = CircularBuffer<Caller?>()
  private var isPaused = false

  init(_ port: any ClientCallPort, on loop: any EventLoop) { (self.port, self.loop) = (port, loop) }

  var header: ReplyHeader { port.header }
  var leader: NodeID? { port.leader }
  var isReplayingLog: Bool { port.isReplayingLog }

  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription {
    port.subscribe(call, for: subscriber)
  }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    guard case .clusterStatus = call.request else {
      return port.submit(call, from: receiver, tag: tag)
    }
    let batch = batches[call.caller] ?? Batch()
    if batches.updateValue(batch, forKey: call.caller) == nil { callers.append(call.caller) }
    batch.timeoutMilliseconds = max(batch.timeoutMilliseconds, call.timeoutMilliseconds)
    batch.waiters.append((receiver, tag))
    if !isPaused { startRound() }
  }

  private func startRound() {
    isPaused = false
    guard let caller = callers.popFirst(), let batch = batches.removeValue(forKey: caller) else {
      return
    }
    isPaused = true
    loop.assumeIsolated().scheduleTask(in: Self.interval) { [weak self] in self?.startRound() ?? ()
    }
    let call = ClientCall(
      .clusterStatus, minIndex: nil, timeoutMilliseconds: batch.timeoutMilliseconds, caller: caller)
    port.submit(call, from: batch, tag: 0)
  }
}
