internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText
internal import NetworkTypes
internal import RaftTypes

/// Parses the body of `POST /v1/addresses`. Only `address` is required; unknown fields are
/// rejected.
struct ServiceAddressParser {
  private var address: IPAddress?
  private var name: String?
  private var policy = ServiceAddress.Policy.spread
  private var interface: String?
  private var nodes: [NodeID] = []
  private var probe: HealthCheck.Probe?
  private var interval = TimeSpan.seconds(1)
  private var timeout = TimeSpan.seconds(1)
  private var rise: UInt64 = 2
  private var fall: UInt64 = 3
  private var hook: String?
  private var failback: TimeSpan?
  private var apart: String?
  private var options = ServiceAddressOptionsParser()

  /// - Returns: The service address, and whether the body specified `hook_failure`.
  static func read(_ body: Bytes) throws(ClientError) -> (ServiceAddress, Bool) {
    var reader = ServiceAddressParser()
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() { try reader.readField(name, &scanner) }
      try scanner.finish()
    } catch {
      throw .badRequest(#"invalid body: \#(error); example: {"address":"10.0.0.50"}"#)
    }
    return (try reader.service(), reader.options.hookFailureCounts != nil)
  }

  private mutating func readField(_ name: String, _ scanner: inout JSONScanner) throws(JSONError) {
    let start = scanner.offset
    switch name {
    case "address": address = Self.address(try scanner.readString())
    case "name": self.name = try scanner.readString()
    case "policy":
      guard let policy = ServiceAddress.Policy(rawValue: try scanner.readString()) else {
        throw .expected("the policy leader, spread, pool or follow", at: start)
      }
      self.policy = policy
    case "interface": interface = try scanner.readString()
    case "nodes":
      try scanner.beginArray()
      while try scanner.nextElement() { nodes.append(NodeID(try scanner.readUInt64())) }
    case "check":
      guard let probe = HealthCheck.Probe(try scanner.readString()) else {
        throw .expected(
          "a check of the node itself: http(s)://127.0.0.1:8080/health, tcp://127.0.0.1:5432 or "
            + "program:NAME", at: start)
      }
      self.probe = probe
    case "interval": interval = try Self.readDuration(&scanner)
    case "timeout": timeout = try Self.readDuration(&scanner)
    case "rise": rise = try scanner.readUInt64()
    case "fall": fall = try scanner.readUInt64()
    case "hook": hook = try scanner.readString()
    case "failback": failback = try Self.readDuration(&scanner)
    case "apart": apart = try scanner.readString()
    default:
      guard try !options.readField(name, &scanner) else { return }
      throw .expected(
        "address, name, policy, interface, nodes, check, interval, timeout, rise, fall, hook, "
          + "failback, apart, " + ServiceAddressOptionsParser.names, at: start)
    }
  }

  /// Parses a unicast, non-loopback address. A prefix length is ignored, because the address is
  /// always configured as /32 or /128.
  static func address(_ text: String) -> IPAddress? {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard let address = IPAddress(String(parts[0])), !address.isLoopback, !address.isMulticast,
      !address.isUnspecified,
      parts.count == 1
        || parts.count == 2 && Int(UInt8(parts[1]) ?? .max) <= 8 * address.bytes.count
    else { return nil }
    return address
  }

  static func readDuration(_ scanner: inout JSONScanner) throws(JSONError) -> TimeSpan {
    let start = scanner.offset
    guard let milliseconds = Duration.milliseconds(try scanner.readBytes()),
      milliseconds <= 86_400_000
    else {
      throw .expected("a time up to a day, such as \"10s\"", at: start)
    }
    return .milliseconds(milliseconds)
  }

  private func service() throws(ClientError) -> ServiceAddress {
    guard let address else {
      throw .badRequest(
        "address must be a unicast IP address that other hosts can reach, such as 10.0.0.50")
    }
    var service = ServiceAddress(
      address, name: try validatedName("name", name) ?? "\(address)", policy: policy)
    guard nodes.count <= 64, Set(nodes).count == nodes.count, !nodes.contains(NodeID(0)) else {
      throw .badRequest(
        "nodes must list at most 64 members, each once, by their node IDs (1 or higher)")
    }
    service.nodes = nodes
    if let interface {
      // Linux interface names have at most 15 bytes: IFNAMSIZ in linux/if.h is 16, including the
      // NUL terminator.
      guard (1...15).contains(interface.utf8.count),
        interface.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != 0x2F && $0 != 0x3A })
      else { throw .badRequest("interface must be a name as `ip link` shows it") }
      service.interface = interface
    }
    service.hook = try validatedName("hook", hook)
    service.apart = try validatedName("apart", apart)
    service.failback = failback
    service.check = try check()
    service.options = try options.options(of: service)
    if service.policy == .follow, service.check == nil {
      throw .badRequest(
        """
        an address with the policy follow needs a check: it is assigned only to a node where \
        that health check passes
        """
      )
    }
    return service
  }

  private func check() throws(ClientError) -> HealthCheck? {
    guard let probe else { return nil }
    guard interval >= .milliseconds(50), timeout >= .milliseconds(10), (1...100).contains(rise),
      (1...100).contains(fall)
    else {
      throw .badRequest(
        "interval must be at least 50ms, timeout at least 10ms, and rise and fall 1 to 100")
    }
    var check = HealthCheck(probe)
    check.interval = interval
    check.timeout = timeout
    check.rise = UInt8(rise)
    check.fall = UInt8(fall)
    return check
  }

  private func validatedName(_ field: String, _ name: String?) throws(ClientError) -> String? {
    guard let name else { return nil }
    guard ServiceAddress.isName(name) else {
      throw .badRequest("\(field) must have 1 to 64 letters, digits, dots, dashes and underscores")
    }
    return name
  }
}
