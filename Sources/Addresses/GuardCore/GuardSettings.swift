package import NetworkTypes

/// What root allows a guard to do, from vipguard's command line.
package struct GuardSettings: Hashable, Sendable {
  /// The user that kvnode must run as. Root is also accepted.
  package var user: UInt32
  /// The networks allowed for service addresses and their backends.
  package var networks: [IPNetwork]
  /// The networks allowed for the cluster's VIP. Nil allows any address.
  package var vipNetworks: [IPNetwork]?
  /// The IP versions whose forwarding sysctls the guard keeps enabled for load balancers.
  package var forwarding: [IPAddress.Family]
  /// Whether load balancers may use direct mode, which bypasses other firewalls.
  package var allowsDirectMode = true
  /// Whether a backend on one of this host's addresses may be registered through the store. It
  /// could expose any local port. kvnode enforces this, because only it knows a backend's origin.
  package var allowsLocalRegistrations = true
  /// False only in negative controls, which check that a test detects an unsafe guard. It disables
  /// the fence, address expiry and conflict probes without informing kvnode.
  package var enforcesLeases: Bool

  package init(
    user: UInt32 = 0, networks: [IPNetwork] = [], vipNetworks: [IPNetwork]? = nil,
    forwarding: [IPAddress.Family] = [], enforcesLeases: Bool = true
  ) {
    (self.user, self.networks, self.vipNetworks) = (user, networks, vipNetworks)
    (self.forwarding, self.enforcesLeases) = (forwarding, enforcesLeases)
  }
}
