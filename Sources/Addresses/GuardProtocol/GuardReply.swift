package import Determinism
package import NetworkTypes
package import RaftTypes

/// A message from vipguard to kvnode, one per packet.
package enum GuardReply: Hashable, Sendable {
  /// The handshake succeeded. Carries one status per address, in handshake order.
  case ready([GuardedAddressStatus])
  /// The guard cannot serve the request, for this reason, and closes the connection.
  case unusable(String)
  /// The claim for the given term succeeded, and this host now holds the addresses.
  case claimed(Term)
  /// The claim for that term was rejected.
  case refused(Term, GuardRejection)
  /// The addresses held in that term or any earlier one have been released.
  case released(Term)
  /// The addresses were lost without a release request.
  case lost(Term, AddressLossReason)
  /// The addresses of that term were announced on the network at this time.
  case announced(Term, at: Instant)
  /// Whether all the addresses' interfaces have carrier. Sent on a change, and after `ready` if
  /// false.
  case carrier(Bool)
  /// The host with this MAC address claims one of the addresses.
  case conflict(IPAddress, HardwareAddress)
  /// The result of `detect`: the MAC address of a conflicting host, or nil if there is none.
  case detected(HardwareAddress?)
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
package enum GuardRejection: Hashable, Sendable {
  /// The address was already claimed in term `known`, by a more recent leader.
  case staleTerm(known: Term)
  /// The lease deadline passed before vipguard could unblock traffic to the address.
  case late
  /// Another host is using the address and cannot be a previous holder whose lease is still
  /// running.
  case conflict(HardwareAddress)
  /// This host lacks a prerequisite, described by the message.
  case unavailable(String)
}

/// Why vipguard lost the addresses that it held.
package enum AddressLossReason: Hashable, Sendable {
  /// The link went down, or the interface is gone.
  case carrier
  /// Another program keeps removing the address, or has removed the fence.
  case deleted
  /// The lease ended without a renewal.
  case expired
}

extension GuardRejection: CustomStringConvertible {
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
