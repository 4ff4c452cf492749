internal import FoundationEssentials
internal import NIOCore
internal import NIOSSL
internal import Synchronization
internal import X509

/// Tracks the connections that were authenticated by a certificate, and closes them when its chain
/// expires or loses a CA. Requests therefore need no check of their own.
final class CertificateMonitor: Sendable {
  private struct Connection {
    let channel: any Channel
    let role: SessionContext.Role
    let chain: VerifiedChain
    /// This node's certificate at the time of the handshake.
    let own: Certificate?
  }

  private struct State {
    var trust: TLSContexts.Trust
    var connections: [ObjectIdentifier: Connection] = [:]
    /// No connection becomes invalid before this time.
    var nextCheck = Date.distantFuture
  }

  private let state: Mutex<State>
  private let clock: @Sendable () -> Date

  init(_ trust: TLSContexts.Trust, clock: @escaping @Sendable () -> Date) {
    state = Mutex(State(trust: trust))
    self.clock = clock
  }

  func update(_ trust: TLSContexts.Trust) {
    state.withLock { ($0.trust, $0.nextCheck) = (trust, .distantPast) }
  }

  /// Starts tracking a connection whose handshake has completed. Returns false if its chain is no
  /// longer valid.
  func admit(_ channel: any Channel, _ chain: VerifiedChain, from context: SessionContext) -> Bool {
    let (id, now, role) = (ObjectIdentifier(channel), clock(), context.role)
    let isValid = state.withLock { state in
      guard chain.isValid(trusting: state.trust.authorities(for: role), at: now) else {
        return false
      }
      var chain = chain
      // Keep a peer connection open if its chain expires only with the cluster's CA. No member
      // could renew, so closing would stop the whole cluster and its addresses.
      if role != .clientPort, chain.expiry >= state.trust.caExpiry { chain.expiry = .distantFuture }
      state.connections[id] = Connection(
        channel: channel, role: role, chain: chain, own: context.trust.node)
      state.nextCheck = min(state.nextCheck, chain.expiry)
      return true
    }
    channel.closeFuture.whenComplete { _ in self.state.withLock { $0.connections[id] = nil } }
    return isValid
  }

  /// Whether a new handshake would have another result: this node has replaced its certificate, or
  /// the remote one is no longer valid.
  func isOutdated(_ channel: any Channel) -> Bool {
    state.withLock { state in
      state.connections[ObjectIdentifier(channel)].map { $0.own != state.trust.node } ?? true
    }
  }

  /// Closes the connections whose chain is no longer valid; those of peers after a grace period.
  /// - Returns: the number of client connections among them.
  func closeInvalid(at now: Date) -> Int {
    let invalid: [Connection] = state.withLock { state in
      guard now >= state.nextCheck else { return [] }
      let invalid = state.connections.filter { [trust = state.trust] in
        !$0.value.chain.isValid(trusting: trust.authorities(for: $0.value.role), at: now)
      }
      for id in invalid.keys { state.connections[id] = nil }
      state.nextCheck = state.connections.values.lazy.map(\.chain.expiry).min() ?? .distantFuture
      return Array(invalid.values)
    }
    for connection in invalid {
      let channel = connection.channel
      let delay = connection.role == .clientPort ? .zero : Limits.peerReplacementTime
      channel.eventLoop.scheduleTask(in: delay) { Self.close(channel) }
    }
    return invalid.count { $0.role == .clientPort }
  }

  /// Closes below the TLS handler, which would deliver input while it waits for a close_notify.
  static func close(_ channel: any Channel) {
    let tls = try? channel.pipeline.syncOperations.context(handlerType: NIOSSLHandler.self)
    // Only a closed channel has no TLS handler.
    tls?.close(promise: nil)
  }
}
