package import BinaryCodec
package import ClientProtocol
package import Determinism
package import RaftTypes

/// The single entry point from the API protocols to the node, so that every request gets the same
/// authentication, validation and auditing.
///
/// Not thread-safe: all calls and callbacks run on the thread that runs `environment`'s timers.
/// A node has one dispatcher per thread, and the counts cover only that thread. A request must be
/// authenticated and submitted by the same dispatcher.
package final class ClientRequestDispatcher {
  let port: any ClientCallPort
  let environment: any TimeAndRandomSource
  package var authenticator: (any Authenticator)?
  package var requiresAuthentication = false
  /// Nil if audit logging is disabled.
  package var audit: (any AuditSink)?
  /// The number of open request contexts, including those still cleaning up after a disconnected
  /// client.
  package internal(set) var openContexts = 0
  /// The number of calls from request contexts that are awaiting a reply.
  package internal(set) var pendingCalls = 0 {
    didSet { pendingCallsObserver?(pendingCalls - oldValue) }
  }
  /// Receives each change of `pendingCalls`, for limits that span a node's dispatchers.
  package var pendingCallsObserver: ((Int) -> Void)?
  /// Credential checks that wait for a password hash.
  package internal(set) var pendingVerifications = 0
  /// Whether a credential has been ignored, because authentication seemed to be disabled.
  package var hasIgnoredCredential = false
  var sessionRenewals = SessionRenewalTracker()
  var lockQueues = OrderedRegistry<LockQueueMonitor.ID, LockQueueMonitor>()
  var renewalGroups = OrderedRegistry<LeaseRenewalGroup.ID, LeaseRenewalGroup>()

  package init(port: any ClientCallPort, environment: any TimeAndRandomSource) {
    self.port = port
    self.environment = environment
  }

  /// Submits a single call without a `RequestContext`, for requests that need no cleanup.
  /// `receiver` gets exactly one response.
  package func submit(
    _ request: ClientRequest, as caller: Caller?, from address: String? = nil, timeout: TimeSpan,
    minIndex: LogIndex?, transactionConsistency: Consistency = .linearizable,
    waitsForTransfer: Bool = true,
    pipeline: UInt64? = nil, to receiver: any ClientReplyReceiver, tag: UInt64
  ) {
    var call = ClientCall(
      request, minIndex: minIndex, timeoutMilliseconds: timeout.callTimeout, caller: caller)
    call.transactionConsistency = transactionConsistency
    call.waitsForTransfer = waitsForTransfer
    call.pipeline = pipeline
    guard audit != nil || caller == nil && hasIgnoredCredential else {
      return port.submit(call, from: receiver, tag: tag)
    }
    let inspector = ReplyHandler { [self] reply in
      guard !isSpuriousDenial(reply.body, for: caller) else {
        return receiver.deliver(
          ClientReply(header: reply.header, body: .failed(.usersNotLoaded)), tag: tag)
      }
      if let audit, let event = AuditEvent(call, from: address, reply.body) { audit.record(event) }
      receiver.deliver(reply, tag: tag)
    }
    port.submit(call, from: inspector, tag: 0)
  }

  package var isReplayingLog: Bool { port.isReplayingLog }

  /// Calls `completion` once this node has applied everything that was committed before this call.
  /// - Parameter consistency: `.stale` waits only until the node has replayed its log, which needs
  ///   no leader after a clean stop.
  package func synchronize(
    _ consistency: Consistency = .linearizable, timeout: TimeSpan? = nil,
    _ completion: @escaping (Result<ReplyHeader, ClientError>) -> Void
  ) {
    let handler = ReplyHandler { reply in
      if case .failed(let error) = reply.body { return completion(.failure(error)) }
      completion(.success(reply.header))
    }
    submit(
      .examine(.keys([]), consistency), as: .cluster,
      timeout: timeout ?? Limits.synchronizeTimeout, minIndex: nil, to: handler, tag: 0)
  }

  /// Requests a leadership transfer to `node`, unless the current leader is itself a preferred
  /// leader.
  package func requestLeadership(for node: NodeID) {
    fetchOwnStatus { status in
      let leader = status?.nodes.first { $0.id == status?.leader }
      guard leader?.details?.isPreferredLeader == false else { return }
      self.submitOwn(.transferLeadership(to: node)) { _ in }
    }
  }

  /// Collects the cluster's status for the node's own use. The result is nil after an error.
  package func fetchOwnStatus(_ completion: @escaping (ClusterStatus?) -> Void) {
    submitOwn(.clusterStatus) { reply in
      if case .status(let status) = reply.body { completion(status) } else { completion(nil) }
    }
  }

  private func submitOwn(_ request: ClientRequest, _ next: @escaping (ClientReply) -> Void) {
    submit(
      request, as: .cluster, timeout: Limits.synchronizeTimeout, minIndex: nil,
      to: ReplyHandler(next), tag: 0)
  }

  /// Validates and encodes a write, generating the ID of any lease that it creates.
  package func encode(
    _ operation: Command.Operation, _ options: WriteOptions = WriteOptions()
  ) throws(ClientError) -> ClientRequest {
    try operation.checkSizes()
    var command = Command(operation, lock: options.lock)
    // Compute the idempotency fingerprint before assigning a random lease ID, so that a retry has
    // the same fingerprint.
    if let name = options.idempotencyKey {
      command.key = IdempotencyKey(name: name, of: options.fingerprint ?? operation)
    }
    switch operation {
    case .lease(.grant(nil, let timeToLive)):
      command.operation = .lease(.grant(id: newLeaseID(), timeToLive: timeToLive))
    case .putFor(var put, let timeToLive):
      put.lease = newLeaseID()
      command.operation = .putFor(put, timeToLive: timeToLive)
    case .release(let lock): command.lock = command.lock ?? lock
    case _: break
    }
    return .write(command.encoded()[...])
  }

  /// Generates a random lease ID, because anyone who knows the ID can use the lease. Collisions are
  /// not retried: with a million leases, one grant in 10^10 fails.
  package func newLeaseID() -> LeaseID {
    LeaseID(1 + environment.randomNumber() % (Limits.leaseID - 1))
  }
}

/// The idempotency key and lock condition of a write.
package struct WriteOptions {
  package var idempotencyKey: Bytes?
  package var lock: LockGuard?
  /// If set, the idempotency fingerprint is computed from this operation instead of the one being
  /// written. Used when the write is only one step of a client's request.
  var fingerprint: Command.Operation?

  package init(idempotencyKey: Bytes? = nil, lock: LockGuard? = nil) {
    self.idempotencyKey = idempotencyKey
    self.lock = lock
  }
}

final class ReplyHandler: ClientReplyReceiver {
  private let body: (ClientReply) -> Void

  init(_ body: @escaping (ClientReply) -> Void) { self.body = body }

  func deliver(_ reply: ClientReply, tag: UInt64) { body(reply) }
}

extension TimeSpan {
  /// The duration as a call timeout: whole milliseconds, rounded up.
  var callTimeout: UInt32 {
    UInt32(clamping: milliseconds + (nanoseconds % 1_000_000 == 0 ? 0 : 1))
  }
}
