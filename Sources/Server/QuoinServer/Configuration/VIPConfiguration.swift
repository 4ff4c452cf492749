import GuardProtocol
import NetworkTypes
import NodeConfig

/// How this node holds the cluster's virtual IP (`vip.mode`).
enum VIPConfiguration: Hashable, Sendable {
  case none
  /// The node holds the virtual IP by binding a loopback address. Used for clusters that run on a
  /// single host.
  case loopback(ListenAddress)
  /// vipguard adds the address to a network interface.
  case interface(Binding, name: String, guardSocket: String)
  /// An operator's program moves the address.
  case command(Binding, program: String)

  /// The virtual IPs and the client port served on them.
  struct Binding: Hashable, Sendable {
    let addresses: [IPAddress]
    let port: UInt16

    var endpoints: [ListenAddress] {
      addresses.compactMap { address in
        ListenAddress(address.family == .v4 ? "\(address):\(port)" : "[\(address)]:\(port)")
      }
    }
  }

  static let defaultGuard = "/run/quoin/vipguard.sock"

  /// The VIP as shown in the cluster status, or nil if none is configured.
  var text: String? {
    switch self {
    case .none: nil
    case .loopback(let endpoint): endpoint.description
    case .interface(let binding, _, _), .command(let binding, _):
      binding.endpoints.first?.description
    }
  }

  /// The client endpoints that other hosts can reach.
  var networkEndpoints: [ListenAddress] {
    switch self {
    case .none, .loopback: []
    case .interface(let binding, _, _), .command(let binding, _): binding.endpoints
    }
  }

  /// The virtual IPs without the port.
  var hosts: [String] {
    switch self {
    case .none: []
    case .loopback(let endpoint): [endpoint.host]
    case .interface(let binding, _, _), .command(let binding, _): binding.endpoints.map(\.host)
    }
  }

  /// - Parameter client: the node's client endpoint, whose port is the default for the VIP.
  init(_ values: ConfigurationValues, beside client: ListenAddress) throws(ConfigurationError) {
    guard let list = values.list(.vipAddress) else {
      self = .none
      return
    }
    let mode = values[.vipMode] ?? "loopback"
    switch mode {
    case "none": self = .none
    case "loopback":
      guard list.count == 1, let endpoint = ListenAddress(list[0]),
        endpoint.host.hasPrefix("127.") || endpoint.host == "::1"
      else {
        throw .invalidValue(
          .vipAddress, list.joined(separator: ", "),
          "a single loopback address, such as 127.0.0.100:7379, in mode loopback")
      }
      self = .loopback(endpoint)
    case "interface":
      let binding = try Self.binding(list, values, beside: client)
      let path = values[.vipGuard] ?? Self.defaultGuard
      guard (1..<Self.socketPathBytes).contains(path.utf8.count) else {
        throw .invalidValue(.vipGuard, path, "a socket path shorter than 108 bytes")
      }
      self = .interface(binding, name: try Self.interface(values), guardSocket: path)
    case "command":
      let program = try values.required(.vipCommand)
      guard program.hasPrefix("/") else {
        throw .invalidValue(.vipCommand, program, "the absolute path of a program")
      }
      self = .command(try Self.binding(list, values, beside: client), program: program)
    case _: throw .invalidValue(.vipMode, mode, "loopback, interface, command or none")
    }
  }

  /// The maximum size of a Unix socket path, including the NUL terminator (`sun_path` in unix(7)).
  private static let socketPathBytes = 108

  private static func interface(_ values: ConfigurationValues) throws(ConfigurationError) -> String
  {
    let name = try values.required(.vipInterface)
    guard GuardHello.InterfaceAddress.isInterfaceName(name) else {
      throw .invalidValue(.vipInterface, name, "the name of an interface, as ip link shows it")
    }
    return name
  }

  private static func binding(
    _ list: [String], _ values: ConfigurationValues, beside client: ListenAddress
  ) throws(ConfigurationError) -> Binding {
    var addresses: [IPAddress] = []
    for text in list {
      let address = try address(text)
      guard !addresses.contains(address) else {
        throw .invalidValue(.vipAddress, text, "a list without duplicate addresses")
      }
      addresses.append(address)
    }
    guard (1...GuardProtocol.Limits.vips).contains(addresses.count) else {
      throw .invalidValue(
        .vipAddress, list.joined(separator: ", "),
        "1 to \(GuardProtocol.Limits.vips) addresses")
    }
    let port = values[.vipPort] ?? "\(client.port)"
    guard let port = UInt16(port), port > 0 else {
      throw .invalidValue(.vipPort, values[.vipPort] ?? "", "a port from 1 to 65535")
    }
    let binding = Binding(addresses: addresses, port: port)
    if let own = IPAddress(client.host), client.port == Int(port) {
      guard !own.isUnspecified else {
        throw .conflict(
          .listenClient, .vipAddress,
          "a wildcard address on port \(port) conflicts with the VIP: use this node's own address")
      }
      guard !addresses.contains(own) else {
        throw .conflict(
          .listenClient, .vipAddress, "\(own) is the VIP: use this node's own address")
      }
    }
    return binding
  }

  private static func address(_ text: String) throws(ConfigurationError) -> IPAddress {
    let expected = "a host address, such as 10.77.0.100/32 or fd00::100/128"
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    guard let address = parts.first.flatMap({ IPAddress(String($0)) }) else {
      throw .invalidValue(.vipAddress, text, expected)
    }
    let full = address.bytes.count * 8
    if parts.count == 2, parts[1] != "\(full)" {
      // Accept only /32 or /128. A shorter prefix would add a subnet route, and when the VIP
      // expired, the kernel could also remove the node's own address in that subnet.
      throw .invalidValue(.vipAddress, text, "/\(full): a single address, not a network")
    }
    guard !address.isLoopback, !address.isMulticast, !address.isUnspecified else {
      throw .invalidValue(.vipAddress, text, "an address that other hosts can reach")
    }
    return address
  }
}
