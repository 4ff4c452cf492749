package import Determinism
package import NetworkTypes
package import RaftTypes

/// What a kvnode tells its guard; one packet each. Instants are of CLOCK_BOOTTIME, which both
/// processes of a host share.
///
/// The end of the connection means `release`, whatever was said before: a process that is gone
/// holds nothing.
package enum GuardRequest: Hashable, Sendable {
  /// The first message, once; answered by `ready` or `unusable`.
  case hello(GuardHello)
  /// The same for a service address, on a connection of its own. The guard takes only addresses of
  /// the networks that it was started with.
  case serve(GuardHello)
  /// Ask the segment who has the addresses, so that a claim that follows need not wait for it.
  case probe
  /// Take the addresses until then; answered by `claimed` or `refused`.
  case claim(Term, until: Instant)
  /// A quorum acknowledged: the addresses of that term are now held until then. No answer.
  case renew(Term, until: Instant)
  /// Let go at once; answered by `released`, also when nothing was held.
  case release(Term)
  /// Announce the addresses of that term again. No answer but `announced`.
  case announce(Term)
  /// With the packet come the sockets of connections to peers: when this node's process is gone and
  /// held something, write these bytes to each, behind everything else, and close them. Takes the
  /// place of what was given before. No answer.
  case lastWill([UInt8])
  /// Make these connections, which the holder before had, notice that they are over. No answer.
  case tickle([Flow])
  /// Probe for other users of the addresses as RFC 5227 says; answered by `detected`, unless a
  /// claim comes first.
  case detect
  /// Forward a port of the first address from now on; nil: no longer. The fence still decides
  /// whether packets arrive. No answer but `unusable`.
  case forward(Forwarding?)
}

extension GuardRequest {
  /// What a first message says of the node and its addresses; nil for every other one.
  package var hello: GuardHello? {
    switch self {
    case .hello(let hello), .serve(let hello): hello
    case .probe, .claim, .renew, .release, .announce, .lastWill, .tickle, .detect, .forward: nil
    }
  }
}
