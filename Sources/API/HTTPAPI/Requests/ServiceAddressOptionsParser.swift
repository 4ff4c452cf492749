internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText
internal import NetworkTypes

/// Parses the fields of `POST /v1/addresses` for hooks, systemd units, address groups and load
/// balancers.
struct ServiceAddressOptionsParser {
  static let names =
    "hook_failure, hook_timeout, verify_interval, unit, stop_timeout, start_grace, group, port, "
    + "protocol, backends, backend_prefix or backend_check"

  private(set) var hookFailureCounts: Bool?
  private var options = ServiceAddressOptions()
  private var texts: [String: String] = [:]
  private var stopTimeout: TimeSpan?
  private var port: UInt64?
  private var backends: [LoadBalancerConfig.Backend] = []

  /// - Returns: Whether this parser recognized the field.
  mutating func readField(_ name: String, _ scanner: inout JSONScanner) throws(JSONError) -> Bool {
    let start = scanner.offset
    switch name {
    case "hook_failure":
      hookFailureCounts = ["move": true, "ignore": false][try scanner.readString()]
      guard hookFailureCounts != nil else { throw .expected("move or ignore", at: start) }
    case "hook_timeout": options.hookTimeout = try ServiceAddressParser.readDuration(&scanner)
    case "verify_interval": options.verifyInterval = try ServiceAddressParser.readDuration(&scanner)
    case "start_grace": options.startGrace = try ServiceAddressParser.readDuration(&scanner)
    case "stop_timeout": stopTimeout = try ServiceAddressParser.readDuration(&scanner)
    case "unit", "protocol", "backend_prefix", "backend_check":
      texts[name] = try scanner.readString()
    case "port": port = try scanner.readUInt64()
    case "group":
      options.group = try Self.list(&scanner, "an IP address", ServiceAddressParser.address)
    case "backends":
      backends = try Self.list(&scanner, "IP:PORT, or IP:PORT=WEIGHT up to 32") { .init($0) }
    default: return false
    }
    return true
  }

  private static func list<Element>(
    _ scanner: inout JSONScanner, _ expected: String, _ parse: (String) -> Element?
  ) throws(JSONError) -> [Element] {
    var elements: [Element] = []
    try scanner.beginArray()
    while try scanner.nextElement() {
      let start = scanner.offset
      guard let element = parse(try scanner.readString()) else {
        throw .expected(expected, at: start)
      }
      elements.append(element)
    }
    return elements
  }

  func options(of service: ServiceAddress) throws(ClientError) -> ServiceAddressOptions {
    var options = options
    let spans = [options.hookTimeout, options.verifyInterval].compactMap(\.self)
    guard service.hook != nil || spans.isEmpty && hookFailureCounts == nil else {
      throw .badRequest("hook_failure, hook_timeout and verify_interval need a hook")
    }
    guard spans.allSatisfy({ $0 >= .milliseconds(100) }) else {
      throw .badRequest("hook_timeout and verify_interval must be at least 100ms")
    }
    options.hookFailureCounts = hookFailureCounts ?? false
    guard options.group.count <= ServiceAddressOptions.maxGroupedAddresses,
      Set(options.group + [service.address]).count == options.group.count + 1
    else {
      throw .badRequest(
        """
        group must list at most \(ServiceAddressOptions.maxGroupedAddresses) additional \
        addresses, each once, and not the service address itself
        """
      )
    }
    (options.unit, options.balancer) = (try unit(), try balancer(on: service.address))
    options.startGrace = try startGrace(of: service)
    return options
  }

  private func unit() throws(ClientError) -> ManagedSystemdUnit? {
    guard let text = texts["unit"] else {
      guard stopTimeout == nil else { throw .badRequest("stop_timeout needs a unit") }
      return nil
    }
    guard let name = ManagedSystemdUnit.fullName(text) else {
      throw .badRequest("unit must be the name of a systemd service, such as haproxy.service")
    }
    let milliseconds = stopTimeout?.milliseconds ?? 3000
    guard (2000...60_000).contains(milliseconds), milliseconds % 1000 == 0 else {
      throw .badRequest("stop_timeout must be whole seconds from 2s to 60s")
    }
    return ManagedSystemdUnit(name, stopSeconds: UInt8(milliseconds / 1000))
  }

  /// A unit with a network check always gets a grace time, so that its definition requires the
  /// feature level at which standbys skip that check.
  private func startGrace(of service: ServiceAddress) throws(ClientError) -> TimeSpan? {
    switch (texts["unit"], service.check?.probe) {
    case (nil, _), (_, nil), (_, .program?):
      guard options.startGrace == nil else {
        throw .badRequest("start_grace needs a unit and a tcp, http or https check")
      }
      return nil
    case _: return options.startGrace ?? ServiceAddressOptions.defaultStartGrace
    }
  }

  private func balancer(on address: IPAddress) throws(ClientError) -> LoadBalancerConfig? {
    let (kind, prefix) = (texts["protocol"], texts["backend_prefix"])
    let check = texts["backend_check"]
    guard port != nil || !backends.isEmpty || (kind ?? prefix ?? check) != nil else { return nil }
    guard let port = port.flatMap(UInt16.init(exactly:)), port > 0 else {
      throw .badRequest("a balancer needs a port from 1 to 65535")
    }
    guard ["tcp", "udp"].contains(kind ?? "tcp") else {
      throw .badRequest("protocol must be tcp or udp")
    }
    guard !backends.isEmpty || prefix != nil, (1...200).contains(prefix?.utf8.count ?? 1) else {
      throw .badRequest("a balancer needs backends, or a backend_prefix of 1 to 200 bytes")
    }
    guard backends.count <= LoadBalancerConfig.maxBackends,
      Set(backends.map(\.endpoint)).count == backends.count,
      backends.allSatisfy({ $0.address.family == address.family && $0.address != address })
    else {
      throw .badRequest(
        "backends must be at most \(LoadBalancerConfig.maxBackends) distinct servers of the "
          + "address's IP version, and not the service address itself"
      )
    }
    var balancer = LoadBalancerConfig(on: address, port: port, isUDP: kind == "udp")
    (balancer.backends, balancer.prefix) = (backends, prefix)
    switch check ?? (balancer.isUDP ? "none" : "tcp") {
    case "none": break
    case "tcp": balancer.check = "tcp"
    case let path where path.hasPrefix("/") && HealthCheck.Probe("http://localhost" + path) != nil:
      balancer.check = path
    case _: throw .badRequest("backend_check must be tcp, none, or the path of an HTTP check")
    }
    return balancer
  }
}
