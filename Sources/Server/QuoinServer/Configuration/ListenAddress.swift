import NetworkTypes
import NodeConfig

/// An address to listen on.
struct ListenAddress: Hashable, Sendable, CustomStringConvertible {
  let host: String
  let port: Int

  /// Reads `host:port` or `[v6]:port`; nil for anything else.
  init?(_ text: String) {
    guard let address = HostPort(setting: text) else { return nil }
    host = address.host
    port = Int(address.port)
  }

  var hostPort: HostPort { HostPort(host: host, port: UInt16(port)) }
  var description: String { hostPort.description }
}

extension ConfigurationValues {
  func endpoint(_ key: ConfigurationKey) throws(ConfigurationError) -> ListenAddress {
    let text = try required(key)
    guard let endpoint = ListenAddress(text) else {
      throw .invalidValue(key, text, "host:port, such as 127.0.0.1:7381 or [::1]:7381")
    }
    return endpoint
  }
}
