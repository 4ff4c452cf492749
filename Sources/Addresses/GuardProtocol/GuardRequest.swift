package import Determinism
package import NetworkTypes
package import RaftTypes

/// A message from kvnode to vipguard. Instants use CLOCK_BOOTTIME, which both
/// processes share.
///
/// Closing the socket implies `close`, so a dead process holds no address unless it is pinned or
/// needs no quorum.
package enum GuardRequest: Hashable, Sendable {
  /// The handshake for the VIP, sent once. The reply is `ready` or `unusable`.
  case hello(GuardHello)
  /// The handshake for a service address (a floating IP other than the cluster's VIP). Each service
  /// address has its own channel. vipguard accepts only addresses within its configured
  /// networks.
  case serve(GuardHello)
  /// Probe for address conflicts now, so that the next claim need not wait for a probe.
  case probe
  /// Bring the addresses up on this host, with a lease that ends at `until`. The term is the Raft
  /// term for the VIP, or the assignment's ID for a service address. The reply is `claimed` or
  /// `refused`.
  case claim(Term, until: Instant)
  /// Extend the address lease of the given term. kvnode sends this after a quorum acknowledgement.
  /// The reply is `renewed`, or `lost` if the lease ends first.
  case renew(Term, until: Instant)
  /// Begin a planned handover: hold new TCP connections, and after the release pass them to the
  /// next holder. The lease is not affected. The reply is `draining`, even if nothing is held.
  case drain(Term)
  /// Abandon a planned handover, and accept connections again. There is no reply.
  case resume(Term)
  /// Like `claim`, for a forced pin. Its term is not compared with others, now or later.
  case forceClaim(Term, until: Instant)
  /// Keep what is held without renewal, even after the channel or the process ends, or change the
  /// terms of an existing pin. The reply is `pinned`.
  case pin(GuardPin)
  /// Turn the pin into a lease that ends at `until`. The reply is `pinned`.
  case unpin(Term, until: Instant)
  /// Release immediately, also a pin. The reply is `released`, even if nothing was held.
  case release(Term)
  /// Repeat the ARP or NDP announcement of the addresses acquired in the given term. The only
  /// possible reply is `announced`.
  case announce(Term)
  /// Store a message that tells the node's peers that its addresses were released, replacing any
  /// earlier message. kvnode passes its peer sockets along with this packet. If kvnode dies while
  /// holding an address, vipguard writes the bytes to each socket and then closes the sockets.
  /// There is no reply.
  case releaseNotice([UInt8])
  /// Send tickle ACKs to reset the previous holder's connections. There is no reply.
  case tickle([Flow])
  /// Run RFC 5227 conflict detection. The reply is `detected`, unless a claim arrives first.
  case detect
  /// Resolve the addresses, unless this host holds them, and the gateway. The reply is `path`, or
  /// nothing if the check is inconclusive.
  case checkPath
  /// Replace all load balancers of the first address in the handshake, also on a standby. Forwarded
  /// traffic is still subject to the nftables fence. The replies are `backends` and the condition
  /// `trafficPasses`, observed with the new rules.
  case forward([PortForwardingRule])
  /// A chunk from the holder's `GuardReply.flows`. There is no reply.
  case flows([UInt8])
  /// Change the group, or a unit's stop timeout, without ending the lease. The first address stays.
  /// The reply is `updated`.
  case update(GuardHello)
  /// Take part in the election of the holder, or change the terms. vipguard then claims, renews and
  /// releases by itself, even after the channel ends. The replies are `election`.
  case stand(Candidacy)
  /// Leave the election. An address that is held gets this lease, or else is `lost`.
  case withdraw(Term, until: Instant)
  /// The leader says that these nodes served these addresses at this time. It concerns all
  /// channels. Any packet, including an empty list, shows that kvnode is running.
  case vouch(SortedMap<IPAddress, NodeID>, at: Instant)
  /// End the channel: release its addresses, and send its release notice if they were held.
  case close
}

extension GuardRequest {
  /// The handshake payload, or nil for other requests.
  package var hello: GuardHello? {
    switch self {
    case .hello(let hello), .serve(let hello): hello
    case .probe, .claim, .renew, .release, .announce, .releaseNotice, .tickle, .detect, .forward,
      .flows, .update, .close, .drain, .resume, .forceClaim, .pin, .unpin, .checkPath, .stand,
      .withdraw, .vouch:
      nil
    }
  }
}
