internal import BinaryCodec
package import ClientProtocol
internal import Determinism
package import NetworkTypes
internal import RaftTypes

/// An operation whose result arrives later, as `HostingEvent.finished` unless stated otherwise.
package enum HostTask: Hashable, Sendable {
  /// Has no timeout of its own; the reconciler cancels it.
  case check(HealthCheck.Probe)
  /// Like `check`, with a Host header and a local address to connect from.
  case checkBackend(HealthCheck.Probe, host: String?, source: IPAddress?)
  /// Like `check`: connects through another host's load balancer, from a port that leads to the
  /// target if one is given.
  case probeBalancer(IPAddress, PortForwardingRule, target: PortForwardingRule.Target?)
  /// Ends by the hook's timeout, and is never canceled.
  case hook(AddressHookScheduler.Action, AssignmentHook)
  /// Fails unless the named hook can be run.
  case findHook(String)
  /// Fails only if root has not allowed the named unit on this host.
  case findUnit(String)
  /// Writes or removes the address's marker, for the next `ServiceAddressHost.start`.
  case markPinned(IPAddress, PinMarker?)
  /// Reads the values under a key prefix. The result is `HostingEvent.registrations`.
  case readRegistrations(String)
}

/// A hook and the assignment that it runs for. It is kept on disk from the claim hook until the
/// release hook, so that the latter also runs after a crash.
package struct AssignmentHook: Hashable, Codable, Sendable {
  package let hook: String
  package let address: String
  package let service: String
  /// The assignment number, which increases each time the address is assigned.
  package let fencingToken: UInt64
  package let timeoutMilliseconds: UInt64
  /// Set only in the record on disk, once `claim` has succeeded.
  package var hasSucceeded: Bool?
  /// Set if the hook must not wait for a disk that hangs.
  package var runsWithoutDisk: Bool?
}

/// A record on disk that an address may be held without a lease. It is written before a pin is
/// requested, and while the host is a candidate in the election of the holder.
package struct PinMarker: Hashable, Codable, Sendable {
  /// The hook of the pinned assignment. The pin's own number cannot identify that assignment,
  /// because it changes with every restart.
  package var assignment: AssignmentHook?
  /// Set if a full disk kept an earlier kvnode from recording whether there is a hook.
  private var isUnknown: Bool?
  /// The encoded definition for which the host is a candidate, and the highest token that it knows.
  private var definition: [UInt8]?
  private var token: UInt64?

  package static let unknown = {
    var marker = PinMarker(assignment: nil)
    marker.isUnknown = true
    return marker
  }()

  package init(assignment: AssignmentHook?) { self.assignment = assignment }

  init(candidateFor service: ServiceAddress, token: UInt64) {
    (definition, self.token) = (service.encoded(), token)
  }

  /// Whether the record must survive a loss of power.
  package var isCandidacy: Bool { definition != nil }

  /// The entry with which the node is a candidate until it has caught up with its log.
  func entry(of node: NodeID) -> ServiceAddressEntry? {
    guard let definition, let service = try? ServiceAddress(decoding: definition[...]) else {
      return nil
    }
    var (entry, roster) = (ServiceAddressEntry(service), SegmentRoster())
    roster.hosts = [node]
    entry.roster = roster
    // This only tells the election which token to exceed.
    entry.hold = AddressAssignment(
      number: 0, node: node, runID: 0, releaseDelay: .zero, since: .zero, reason: .segment)
    entry.hold?.token = token
    return entry
  }
}
