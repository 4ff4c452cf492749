package import AddressModel
package import Determinism
package import NetworkTypes
package import RaftTypes

/// A message from vipguard to kvnode.
package enum GuardReply: Hashable, Sendable {
  /// The handshake succeeded. Carries one status per address, in handshake order, and is sent again
  /// when a status changes. Until it is sent, `condition` replies explain the delay.
  case ready([GuardedAddressStatus])
  /// vipguard cannot serve the request and ends the channel. The string gives the reason.
  case unusable(String)
  /// The claim for the given term succeeded, and this host now holds the addresses.
  case claimed(Term)
  /// vipguard rejected kvnode's request to acquire the addresses in the given term.
  case refused(Term, AddressClaimRejection)
  /// SYNs are being captured, so kvnode may stop accepting connections.
  case draining(Term)
  /// The addresses acquired in the given term, or in any earlier term, have been released.
  case released(Term)
  /// The addresses were lost without a release request.
  case lost(Term, AddressLossReason)
  /// The addresses acquired in the given term were announced by ARP or NDP at the given time.
  case announced(Term, at: Instant)
  /// The host with this MAC address claims one of the addresses.
  case conflict(IPAddress, HardwareAddress)
  /// The result of `detect`: the MAC address of a conflicting host, or nil if there is none.
  case detected(HardwareAddress?)
  /// The result of `checkPath`.
  case path(PathObservation)
  /// The lease now lasts until the given time.
  case renewed(Term, until: Instant)
  /// Sent after the handshake, on every change, and every `HostCondition.reportInterval`.
  case condition(HostCondition)
  /// The backends of one rule: on change, and after each scan on a holder. The time is when the
  /// scan began.
  case backends([BackendObservation], at: Instant)
  /// A chunk of the holder's flow copy, for kvnode to relay to the standbys in order.
  case flows([UInt8])
  /// Why the flow copy is incomplete, or nil if it no longer is. Sent on change.
  case flowCopyProblem(String?)
  /// The result of one `update`. A rejected update has changed nothing.
  case updated(rejection: String?)
  /// The pin that is in effect after `pin`, `unpin` or the release of a pin. If a handshake finds a
  /// pin, this is the first reply and replaces `ready` and `claimed`. If `condition` comes first,
  /// there is no pin. If vipguard cannot tell, it replies `unusable`.
  case pinned(PinRecord?, rejection: String?)
  /// The state of the election, on every change, with the group that vipguard uses. Nil after
  /// `withdraw`. If a handshake finds an election, this is the first reply.
  case election(SegmentView?, GuardHello)
}

package struct GuardedAddressStatus: Hashable, Sendable {
  package let tier: GuardFencingTier
  /// The MAC address of the interface on which the address is announced.
  package let hardware: HardwareAddress

  package init(tier: GuardFencingTier, hardware: HardwareAddress) {
    self.tier = tier
    self.hardware = hardware
  }
}

/// The kernel mechanism that ends a lease if both kvnode and vipguard are frozen.
package enum GuardFencingTier: Hashable, Sendable {
  /// An nftables rule blocks the address's traffic at lease expiry, with millisecond precision. The
  /// kernel also removes the address within a second after its lifetime ends.
  case fence
  /// Only the kernel's address lifetime ends the lease, up to a second late. The string explains
  /// why the nftables fence is unavailable.
  case lifetimeOnly(String)
}

/// Why a claim was refused.
package enum AddressClaimRejection: Hashable, Sendable {
  /// The address was already claimed in term `known`, by a more recent leader.
  case staleTerm(known: Term)
  /// The lease deadline passed before vipguard could unblock traffic to the address.
  case late
  /// The host with this MAC address is using the IP address. The conflict cannot be explained by a
  /// previous holder whose lease has not expired yet.
  case conflict(HardwareAddress)
  /// This host lacks a prerequisite, described by the message.
  case unavailable(String)
}

/// Why vipguard lost the addresses that it held.
package enum AddressLossReason: Hashable, Sendable {
  /// The link went down, or the interface is gone.
  case carrier
  /// Another program keeps removing the address, or has removed its fence (the nftables rules that
  /// enforce the lease).
  case deleted
  /// The lease ended without a renewal.
  case expired
}

extension AddressClaimRejection: CustomStringConvertible {
  package var description: String {
    switch self {
    case .staleTerm(let known): "the address was already claimed in term \(known.number)"
    case .late: "the address lease had already expired"
    case .conflict(let host): "address conflict with \(host); remove the address from that host"
    case .unavailable(let reason): reason
    }
  }
}

extension AddressLossReason: CustomStringConvertible {
  package var description: String {
    switch self {
    case .carrier: "the link is down"
    case .deleted: "another program removed the address or its nftables fence"
    case .expired: "the address lease expired before it was renewed"
    }
  }
}
