internal import AddressDefinition
internal import AdminJSON
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  static func serviceAddresses(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList {
    var (addresses, nodes) = ([ServiceAddressList.Address]?.none, [ServiceAddressList.Node]())
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "addresses": addresses = try array(&scanner, of: serviceAddress)
      case "nodes": nodes = try array(&scanner, of: serviceNode)
      default: return false
      }
      return true
    }
    return ServiceAddressList(addresses: try required(addresses, "addresses"), nodes: nodes)
  }

  private static func serviceAddress(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList.Address {
    var entry = ServiceAddressList.Address()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "address": entry.address = try scanner.readString()
      case "name": entry.name = try scanner.readString()
      case "policy": entry.policy = ServiceAddress.Policy(rawValue: try scanner.readString())
      case "holder": entry.holder = try NodeID?.readJSON(from: &scanner)
      case "since_ms": entry.since = try optionalNumber(&scanner).map { LogTime(milliseconds: $0) }
      case "reason": entry.reason = try optionalText(&scanner).flatMap(AssignmentReason.init)
      case "pin": entry.pin = AddressPinState(rawValue: try scanner.readString()) ?? .unconfirmed
      case "without_quorum": entry.isHeldWithoutQuorum = try scanner.readBool()
      case "hosts":
        entry.hosts = try array(&scanner) { scanner throws(JSONError) in
          NodeID(try scanner.readUInt64())
        }
      case "moving": entry.isMoving = try scanner.readBool()
      case "condition": entry.condition = try addressCondition(&scanner)
      case "downtime_ms": entry.downtime = .milliseconds(try scanner.readUInt64())
      case "may_fail": entry.toleratedFailures = try scanner.readUInt64()
      case "nodes":
        entry.nodes = try array(&scanner) { scanner throws(JSONError) in
          NodeID(try scanner.readUInt64())
        }
      case "interface": entry.interface = try optionalText(&scanner)
      case "check": entry.check = try optionalText(&scanner)
      case "hook": entry.hook = try optionalText(&scanner)
      case "apart": entry.apart = try optionalText(&scanner)
      case "failback_ms": entry.failback = try optionalNumber(&scanner).map { .milliseconds($0) }
      case "definition": entry.definition = try addressDefinition(&scanner)
      case "version": entry.version = try scanner.readString()
      case "removing": entry.isBeingRemoved = try scanner.readBool()
      case "balancers": entry.balancers = try array(&scanner, of: balancer)
      case "history": entry.history = try array(&scanner, of: pastHolder)
      default: return false
      }
      return true
    }
    return entry
  }

  private static func addressDefinition(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressDefinition {
    let (start, json) = (scanner.offset, try scanner.skipValue())
    do { return try ServiceAddressDefinition(json: json, keepingUnknown: true) } catch {
      throw .expected("a definition (\(error))", at: start)
    }
  }

  private static func balancer(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList.Balancer {
    var balancer = ServiceAddressList.Balancer()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "name": balancer.name = try scanner.readString()
      case "port": balancer.port = UInt16(clamping: try scanner.readUInt64())
      case "protocol": balancer.transport = .init(rawValue: try scanner.readString())
      case "reported": balancer.isReported = try scanner.readBool()
      case "backends": balancer.backends = try array(&scanner, of: backend)
      case "warnings":
        balancer.warnings = try array(&scanner) { scanner throws(JSONError) in
          try scanner.readString()
        }
      default: return false
      }
      return true
    }
    return balancer
  }

  private static func backend(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList.Backend {
    var backend = ServiceAddressList.Backend()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "endpoint": backend.endpoint = try scanner.readString()
      case "state": backend.state = .init(rawValue: try scanner.readString()) ?? .unknown
      case "weight": backend.weight = try scanner.readUInt64()
      case "remark": backend.remark = try scanner.readString()
      case "registered": backend.isRegistered = try scanner.readBool()
      case "fallback": backend.isFallback = try scanner.readBool()
      case "connections": backend.connections = try optionalNumber(&scanner)
      case "bytes_to_backend": backend.bytesToBackend = try optionalNumber(&scanner)
      case "bytes_from_backend": backend.bytesFromBackend = try optionalNumber(&scanner)
      default: return false
      }
      return true
    }
    return backend
  }

  private static func addressCondition(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressCondition {
    var condition = ServiceAddressCondition(.unknown)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "state": condition.state = .init(rawValue: try scanner.readString()) ?? .unknown
      case "problem": condition.problem = try scanner.readString()
      case "standbys":
        condition.standbys = try array(&scanner) { scanner throws(JSONError) in
          NodeID(try scanner.readUInt64())
        }
      default: return false
      }
      return true
    }
    return condition
  }

  private static func pastHolder(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList.PastHolder {
    var past = ServiceAddressList.PastHolder()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "node": past.node = NodeID(try scanner.readUInt64())
      case "reason": past.reason = AssignmentReason(rawValue: try scanner.readString())
      case "downtime_ms": past.downtime = .milliseconds(try scanner.readUInt64())
      case "from_ms": past.from = LogTime(milliseconds: try scanner.readUInt64())
      case "until_ms": past.until = LogTime(milliseconds: try scanner.readUInt64())
      default: return false
      }
      return true
    }
    return past
  }

  private static func serviceNode(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList.Node {
    var node = ServiceAddressList.Node()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "node": node.id = NodeID(try scanner.readUInt64())
      case "drained": node.isDrained = try scanner.readBool()
      case "heard_ms_ago":
        node.sinceLastReport = try optionalNumber(&scanner).map { .milliseconds($0) }
      case "health": node.health = try array(&scanner, of: serviceHealth)
      default: return false
      }
      return true
    }
    return node
  }

  private static func serviceHealth(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> ServiceAddressList.Health {
    var health = ServiceAddressList.Health()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "address": health.address = try scanner.readString()
      case "state": health.state = ServiceHealth.State(rawValue: try scanner.readString())
      case "remark": health.remark = try scanner.readString()
      case "output": health.output = try scanner.readString()
      default: return false
      }
      return true
    }
    return health
  }
}
