/// A broken promise about addresses on shared hosts.
struct HostViolation: Hashable, Sendable {
  enum Property: String, Sendable {
    case exclusive = "Exclusive"
    case truthful = "True"
    case healing = "Healing"
    case harmless = "Harmless"
    /// Restarting the unit or re-executing systemd causes no failover.
    case stable = "Stable"
  }

  let property: Property
  let message: String

  init(_ property: Property, _ message: String) {
    (self.property, self.message) = (property, message)
  }
}
