package import AddressOwnership
package import ClientProtocol
package import Determinism
package import GuardProtocol
package import NetworkTypes
package import RaftTypes

/// Work that a `HostReconciler` requests. The numbers identify channels and tasks.
package enum HostingAction: Hashable, Sendable {
  /// Opens a channel. Each endpoint has one socket, which closes with its last channel.
  case open(UInt32, GuardEndpoint, handshake: GuardRequest)
  case send(UInt32, GuardRequest)
  /// Sends `GuardRequest.releaseNotice` with the current peer sockets.
  case registerNotice(UInt32, ReleaseNotice)
  case close(UInt32)
  case start(UInt32, HostTask)
  case cancel(UInt32)
  case report(HostingReport)
  case log(LogLevel, String)

  package enum LogLevel: Hashable, Sendable { case info, notice, warning, error }
}

package enum GuardEndpoint: Hashable, Sendable {
  case vipguard
  /// The supervisor of the named systemd unit.
  case unit(String)
}

/// What vipguard tells the peers if kvnode dies, so that they need not wait for the lease to end.
package enum ReleaseNotice: Hashable, Sendable {
  case vip(Term)
  case assignment(UInt64)
}

/// A result for the replica or the client listeners.
package enum HostingReport: Hashable, Sendable {
  case service(IPAddress, ServiceAddressEvent)
  /// How long this host may answer for a service address after its lease, for lack of a fence.
  case serviceExpiryMargin(TimeSpan)
  case balancer(BalancerUpdate)
  /// The result of probing an address as a client would. It does not yet name the assignment.
  case path(PathReport)
  case vip(VIPOwnershipEvent)
  case vipTier(FencingTier)
  /// Why this host cannot serve the VIP, or nil if it can.
  case vipProblem(String?)
  /// Why it is unknown whether clients reach the VIP that this host holds, or nil if it is known.
  case vipUnverified(String?)
  /// Whether to accept connections at the VIP. If false, the open ones are reset.
  case servesVIP(Bool)
  /// Requests a drain step, which `VIPHost.complete` ends. `servesVIP` and `resumeVIP` cancel it.
  case drainVIP(VIPDrainStep)
  /// Undoes the steps of a drain.
  case resumeVIP
  /// The VIP has no connections left, so leadership can be transferred.
  case vipDrained
}
