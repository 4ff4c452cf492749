import Determinism
import GuardProtocol
import NetworkTypes

/// The network operations that `GuardPolicy` needs: the kernel in production, a fake in tests. Each
/// call returns after the kernel's acknowledgement.
protocol HostNetwork: AnyObject {
  /// Returns the current time on CLOCK_BOOTTIME.
  func now() -> Instant
  /// Installs the address's nftables fence in the closed (blocking) state, ensures that the address
  /// is not configured on this host, and starts monitoring the network.
  func prepare(_ entry: GuardHello.InterfaceAddress, for hello: GuardHello) throws(HostNetworkError)
    -> GuardedAddressStatus
  /// Removes all addresses, then their nftables fences. Failures are ignored, because an address
  /// that remains is either blocked by its fence or expires in the kernel.
  func tearDown()
  func hasCarrier(_ entry: GuardHello.InterfaceAddress) -> Bool
  /// Adds the address to its interface with the lifetime from `GuardHello.lifetimeSeconds`. If the
  /// address is already there, restarts that lifetime.
  func addOrRenew(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError)
  /// Removes the address from its interface. Also succeeds if the address is already gone.
  func remove(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError)
  /// Opens the nftables fence, letting the address's traffic pass until the deadline. Missing rules
  /// are reinstalled first. Returns false and leaves the fence closed if it could not be opened in
  /// time. An address that has no fence always counts as open.
  func open(_ entry: GuardHello.InterfaceAddress, until: Instant) throws(HostNetworkError) -> Bool
  func closeFence(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError)
  /// Reinstalls the fence and the forwarding rules if another program has removed them. The fence
  /// keeps its state: closed, or open until the same deadline.
  func restoreRules(of entry: GuardHello.InterfaceAddress) throws(HostNetworkError)
  /// Sends gratuitous ARP or a neighbor advertisement. Best effort, since it is repeated soon.
  func announce(_ entry: GuardHello.InterfaceAddress)
  /// Probes for other users of the address; responses arrive as `HostNetworkEvent.claimed`. Best
  /// effort.
  func probe(_ entry: GuardHello.InterfaceAddress)
  /// Replaces the rules that forward a port of the address; nil removes them.
  func forward(_ forwarding: PortForwardingRule?, at entry: GuardHello.InterfaceAddress)
    throws(HostNetworkError)
  /// Resets this host's remaining TCP connections on the address. Best effort.
  func resetConnections(of entry: GuardHello.InterfaceAddress)
  /// Replaces the stored release notice (the message that vipguard sends to the node's peers if
  /// kvnode dies) and the sockets on which to send it.
  func storeReleaseNotice(_ bytes: [UInt8])
  /// Tells the node's peers that the addresses have been released. Best effort: a peer that misses
  /// the notice waits for the lease to expire.
  func sendReleaseNotice()
  func discardReleaseNotice()
  /// Sends tickle ACKs to the previous holder's clients. Best effort.
  func tickle(_ flows: [Flow])
}

/// A failed network operation, with a message and remedy for the operator.
struct HostNetworkError: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}

/// An unsolicited event from the host or its network.
enum HostNetworkEvent: Hashable, Sendable {
  case carrierLost(interface: String)
  case carrierRestored(interface: String)
  /// The interface was deleted, and the address and its fence rules went with it. If an interface
  /// of the same name is created, kvnode must repeat the handshake to use it.
  case interfaceGone(String)
  /// Somebody else on this host removed the address.
  case addressRemoved(IPAddress)
  /// An ARP or neighbor discovery frame shows that the IP address is in use by the given MAC
  /// address, which is not this interface's own.
  case claimed(IPAddress, by: HardwareAddress)
}
