import GuardCore
import NetworkTypes
import SimulatedHosts

/// A host on a segment with a client and a backend: Linux, or the simulator's model of it.
protocol ScriptedHost: AnyObject {
  func startGuard() throws -> any HostNetwork
  func apply(_ change: KernelChange) throws
  func elapse(milliseconds: UInt64)
  /// Whether the client's neighbor request gets a reply.
  func resolves(_ address: IPAddress) throws -> Bool
  /// Whether the host's TCP stack responds to a packet that is sent to its MAC address.
  func accepts(_ address: IPAddress) throws -> Bool
  /// Whether such a packet to port 80 opens a connection to the backend.
  func forwards(_ address: IPAddress) throws -> Bool
}
