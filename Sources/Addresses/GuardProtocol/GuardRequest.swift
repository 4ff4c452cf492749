package import Determinism
package import NetworkTypes
package import RaftTypes

/// A message from kvnode to vipguard, one per packet. Instants use CLOCK_BOOTTIME, which both
/// processes share.
///
/// Closing the connection implies `release`, so a dead process holds no address.
package enum GuardRequest: Hashable, Sendable {
  /// The handshake for the VIP, sent once. The reply is `ready` or `unusable`.
  case hello(GuardHello)
  /// The handshake for a service address, on its own connection. The guard accepts only addresses
  /// in its configured networks.
  case serve(GuardHello)
  /// Probe for address conflicts now, so that the next claim need not wait for a probe.
  case probe
  /// Claim the addresses until the deadline. The reply is `claimed` or `refused`.
  case claim(Term, until: Instant)
  /// Extend that term's lease after a quorum acknowledgement. There is no reply.
  case renew(Term, until: Instant)
  /// Release immediately. The reply is `released`, even if nothing was held.
  case release(Term)
  /// Announce the addresses of that term again. The only reply is `announced`.
  case announce(Term)
  /// Bytes to append to each peer socket passed with this packet if kvnode dies while holding an
  /// address. The guard then closes the sockets. Replaces the previous notice. There is no reply.
  case releaseNotice([UInt8])
  /// Send tickle ACKs to reset the previous holder's connections. There is no reply.
  case tickle([Flow])
  /// Run RFC 5227 conflict detection. The reply is `detected`, unless a claim arrives first.
  case detect
  /// Install load-balancer forwarding for a port of the first address in the handshake, or remove
  /// it if nil. Forwarded traffic is still subject to the nftables fence. There is no reply on
  /// success, and `unusable` on failure.
  case forward(PortForwardingRule?)
}

extension GuardRequest {
  /// The handshake payload, or nil for other requests.
  package var hello: GuardHello? {
    switch self {
    case .hello(let hello), .serve(let hello): hello
    case .probe, .claim, .renew, .release, .announce, .releaseNotice, .tickle, .detect, .forward:
      nil
    }
  }
}
