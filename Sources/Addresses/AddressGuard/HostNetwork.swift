import Determinism
import GuardProtocol
import NetworkTypes

/// The network operations that `GuardPolicy` needs: the kernel in production, a fake in tests. Each
/// call returns after the kernel's acknowledgement.
protocol HostNetwork: AnyObject {
  /// CLOCK_BOOTTIME.
  func now() -> Instant
  /// Installs a closed fence, ensures that the address is absent, and starts monitoring the
  /// network.
  func prepare(_ entry: GuardHello.InterfaceAddress, for hello: GuardHello) throws(HostNetworkError)
    -> GuardedAddressStatus
  /// Removes all addresses, then their fences. Best effort: anything left is fenced or expires.
  func tearDown()
  func hasCarrier(_ entry: GuardHello.InterfaceAddress) -> Bool
  /// Adds the address for the hello's lifetime, or renews it.
  func addOrRenew(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError)
  /// Removes the address; one that is gone already is removed.
  func remove(_ entry: GuardHello.InterfaceAddress) throws(HostNetworkError)
  /// Opens the fence until the deadline, first reinstalling any removed rules. Returns false,
  /// leaving it closed, if that was too late. An address without a fence is always open.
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
  /// Resets what connections of this host the address still has. Best effort.
  func resetConnections(of entry: GuardHello.InterfaceAddress)
  /// Replaces the stored release notice and the sockets passed with it.
  func storeReleaseNotice(_ bytes: [UInt8])
  /// Best effort: a peer that misses the notice waits for the lease to expire.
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
  /// The interface was removed with its fence and address. A new one of the same name needs a new
  /// handshake.
  case interfaceGone(String)
  /// Somebody else on this host removed the address.
  case addressRemoved(IPAddress)
  /// A frame says that this hardware address, which is not the interface's own, has the address.
  case claimed(IPAddress, by: HardwareAddress)
}
