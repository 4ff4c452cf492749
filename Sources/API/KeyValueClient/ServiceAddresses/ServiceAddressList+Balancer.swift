public import AddressDefinition
package import NetworkTypes

extension ServiceAddressList {
  /// The status of a load balancer, as the holder of its address sees it.
  public struct Balancer: Hashable, Sendable {
    public internal(set) var name = ""
    public internal(set) var port: UInt16 = 0
    public internal(set) var transport: ServiceAddressDefinition.Balancer.Transport?
    /// Whether the holder has reported recently. If not, `backends` has only the configured ones,
    /// in the state `unknown`.
    public internal(set) var isReported = false
    /// Registered backends are listed only for a user who may read their keys.
    public internal(set) var backends: [Backend] = []
    /// Warnings about the load balancer, such as malformed backend registrations.
    public internal(set) var warnings: [String] = []

    package var listener: ListenerPort { ListenerPort(port, isUDP: transport == .udp) }
  }

  /// The health and traffic of a load balancer's backend. A count is nil while it is unknown.
  public struct Backend: Hashable, Sendable {
    /// The result of a backend's health check.
    public enum State: String, Hashable, Sendable {
      case up, down, unknown
      /// The first check has not finished.
      case pending
      /// The backend responds to the holder, but not to the balancer's source address.
      case noReturnPath = "no_return_path"
    }

    /// `IP:PORT`.
    public internal(set) var endpoint = ""
    public internal(set) var state = State.unknown
    public internal(set) var weight: UInt64 = 0
    /// The reason for the state, or a warning about a backend that is up.
    public internal(set) var remark = ""
    /// Whether the backend comes from a key under the balancer's prefix.
    public internal(set) var isRegistered = false
    public internal(set) var isFallback = false
    public internal(set) var connections: UInt64?
    public internal(set) var bytesToBackend: UInt64?
    public internal(set) var bytesFromBackend: UInt64?

    /// Whether the backend is known to get its share of new connections.
    public var isActive: Bool { state == .up && weight > 0 && !isFallback }
  }
}
