internal import Glibc

/// A failed kernel networking operation.
package enum NetworkError: Error, Hashable, Sendable {
  /// No interface of this name: see `ip link`.
  case noSuchInterface(String)
  /// The interface is not Ethernet, so a VIP cannot be announced on it by ARP or NDP.
  case notEthernet(String)
  /// The process lacks a capability (capabilities(7)). Raw and packet sockets need CAP_NET_RAW, and
  /// all other operations need CAP_NET_ADMIN. Start the process with both.
  case notPermitted(operation: String)
  /// The kernel lacks the named feature. The caller should fall back to a weaker way of enforcing
  /// address leases.
  case unsupported(String)
  /// Another program configured the address on the interface with this index (`ip -o address`).
  case addressTaken(interface: Int32)
  /// The kernel refused with this errno(3): the operation had no effect.
  case refused(operation: String, code: Int32)
  /// The kernel's reply is malformed or missing. Treat the state as unknown and roll back.
  case invalidResponse(operation: String)
}

extension NetworkError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .noSuchInterface(let name): "interface \(name) does not exist; see ip link"
    case .notEthernet(let name):
      "\(name) is not an Ethernet interface; choose one that ip link shows as link/ether"
    case .notPermitted(let operation): "\(operation): permission denied; run as root"
    case .unsupported(let feature): "this kernel cannot \(feature)"
    case .addressTaken(let interface): "the address is already configured on interface \(interface)"
    case .refused(let operation, let code): "\(operation): \(String(cString: strerror(code)))"
    case .invalidResponse(let operation): "\(operation): invalid response from the kernel"
    }
  }
}
