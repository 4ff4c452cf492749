package import Determinism
package import NetworkTypes
package import RaftTypes

/// An operation on the virtual IP (VIP) that this node's host must perform.
package enum VIPHostAction: Hashable, Sendable {
  /// Probe the network for address conflicts now, so that the next claim need not wait for a probe.
  case probe
  /// Claim the VIP for this term until a boot-clock deadline. The result is `claimed` or `refused`.
  case claim(Term, until: Instant)
  /// Extend the lease to this deadline after a quorum acknowledgement. There is no response.
  case renew(Term, until: Instant)
  /// Finish the requests at the VIP, close its connections and hold back new ones. The result is
  /// `addressDrained`, unless a release comes first.
  case drain
  /// Accept connections again after a drain, because the handover was abandoned.
  case resume
  /// Release the VIP immediately and reset its connections.
  case release
  /// Repeat the gratuitous ARP or neighbor advertisement.
  case announce(Term)
  /// Send tickle ACKs so that clients of the previous holder reconnect. The flows must fit in one
  /// vipguard message. There is no response.
  case tickle([Flow])
  /// Probe the VIP from outside, or on its holder only the gateway. The result is a `PathReport`.
  case checkPath
}

/// Why this node's attempt to acquire the virtual IP was rejected.
package enum VIPClaimRejection: Hashable, Sendable {
  /// Another local process, or a holder with an unexpired lease, still has the address. Transient.
  case busy
  /// A host outside the cluster uses the address.
  case conflict(HardwareAddress)
  /// vipguard, the interface or a permission is missing. The message includes the remedy.
  case unavailable(String)
}

extension VIPClaimRejection {
  package var message: String {
    switch self {
    case .busy:
      """
      the address is in use on this host, or its previous holder has not released it; find the \
      process with ss -ltnp
      """
    case .conflict(let otherHost):
      """
      address conflict with \(otherHost), which is not a cluster member; remove the address from \
      that host
      """
    case .unavailable(let reason): reason
    }
  }
}

/// Why this node lost the VIP without releasing it.
package enum VIPLossReason: Hashable, Sendable {
  /// The link is down.
  case carrier
  /// Another program removed the address from the interface.
  case deleted
  /// A host outside the cluster uses the address.
  case conflict(HardwareAddress)
  /// vipguard exited, which removes the address.
  case guardGone
  /// The lease ended before it was renewed.
  case expired
}

extension VIPLossReason: CustomStringConvertible {
  package var description: String {
    switch self {
    case .carrier: "the link is down"
    case .deleted: "another program removed the address from the interface"
    case .conflict(let host): "address conflict with \(host); remove the address from that host"
    case .guardGone: "vipguard has exited"
    case .expired: "the address lease expired before it was renewed"
    }
  }
}
