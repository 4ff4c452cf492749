package import Determinism
package import NetworkTypes
package import RaftTypes

/// What this node does about the address.
package enum AddressAction: Hashable, Sendable {
  /// A claim will follow, unless somebody answers: ask the segment who has it, so that the claim
  /// need not wait for that. No answer.
  case probe
  /// Take it for this term, until that instant of the boot clock; answered by `claimed` or
  /// `refused`.
  case claim(Term, until: Instant)
  /// A quorum has answered again: the hold now ends then. No answer.
  case renew(Term, until: Instant)
  /// Let go of it now: reset its connections, and answer for it no more.
  case release
  /// Tell the segment again who has it.
  case announce(Term)
  /// Tell these clients of an earlier holder that it is gone. At most as many at once as a message
  /// to a guard names; no answer.
  case tickle([Flow])
}

/// Why a claim was not granted.
package enum AddressRefusal: Hashable, Sendable {
  /// Another process of the host, or a holder whose lease is not over, still has it; that passes
  /// soon.
  case busy
  /// A host that is no member answers for it. Two hosts must not fight for one address.
  case conflict(HardwareAddress)
  /// There is no guard, no interface, no permission; the text says what to do.
  case unavailable(String)
}

extension AddressRefusal {
  /// What is wrong, for a person.
  package var sentence: String {
    switch self {
    case .busy:
      """
      the address is in use on this host, or its previous holder has not released it; find the \
      process with ss -ltnp
      """
    case .conflict(let stranger):
      """
      address conflict with \(stranger), which is not a cluster member; remove the address from \
      that host
      """
    case .unavailable(let reason): reason
    }
  }
}

/// Why the address was lost without this node's doing.
package enum AddressLoss: Hashable, Sendable {
  /// The link is down: nobody could reach this node at it.
  case carrier
  /// Somebody removed it from the interface.
  case deleted
  /// Somebody who is no member answers for it.
  case conflict(HardwareAddress)
  /// The process that guards it is gone, and took it along.
  case guardGone
  /// The lease ended before it was renewed.
  case expired
}

extension AddressLoss: CustomStringConvertible {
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
