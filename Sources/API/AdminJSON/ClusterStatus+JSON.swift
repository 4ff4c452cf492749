package import ClientProtocol
internal import ClusterHealth
package import JSONText
package import RaftTypes

extension ClusterStatus: ParsedJSONRecord {
  package static var blank: Self {
    Self(
      cluster: ClusterID(0, epoch: 0), term: .zero, leader: nil, revision: Revision(0), vip: nil,
      nodes: [], canLose: 0, level: .first, newestLevel: .first)
  }

  package static let fields: [JSONField<Self>] = [
    JSONField("cluster", get: \.cluster).parsed { (status, id: ClusterID) in
      status.cluster = id.with(epochID: status.cluster.epochID)
    },
    JSONField(optional: "epoch_id") { $0.cluster.epochID == 0 ? nil : UInt64($0.cluster.epochID) }
      .parsed { $0.cluster = $0.cluster.with(epochID: $1) }.typed("UInt64"),
    .init("term", \.term), .init("leader", \.leader), .init("revision", \.revision),
    .init("vip", \.vip), .init("can_lose", \.canLose), .init("level", \.level),
    .init("newest_level", \.newestLevel), .init("behind_newest_level", \.behindNewest),
    JSONField("nodes", get: \.nodesAsPeersSeeThem).parsed { (status, nodes: [NodeStatus]) in
      status.nodes = nodes.sorted { $0.id < $1.id }
    },
    JSONField(optional: "joint_voters") { $0.jointVoters.isEmpty ? nil : $0.jointVoters }
      .parsed { $0.jointVoters = $1 },
    .init(optional: "addresses", \.addresses),
    .init("health") { StopCheck($0) },
  ]

  /// The JSON has no field for `cutOff`, so a node that only a client reaches is unreachable there.
  private var nodesAsPeersSeeThem: [NodeStatus] {
    nodes.map { node in
      var node = node
      if cutOff.contains(node.id) { node.reachable = false }
      return node
    }
  }
}

extension NodeStatus: ParsedJSONRecord {
  package static var schema: JSONSchema { .named("Node") }

  package static var blank: Self {
    Self(
      id: NodeID(0), pid: 0, clientAddress: "", peerAddress: "", role: .unknown, term: .zero,
      lastIndex: .zero, commitIndex: .zero, appliedIndex: .zero, snapshotIndex: .zero, stateHash: 0,
      revision: Revision(0), keys: 0, diskBytes: 0, reachable: false)
  }

  package static let fields: [JSONField<Self>] =
    ownFields + NodeInfoField.all.map(detail) + [
      .init("remarks", get: \.remarks), .init("conditions", \.conditions),
    ]

  private static let ownFields: [JSONField<Self>] = [
    .init("id", \.id), .init("pid", \.pid), .init("client", \.clientAddress),
    .init("peer", \.peerAddress), JSONField("role", \.role).typed("RaftRole"),
    JSONField("standing", \.memberStatus).typed("Standing"), .init("term", \.term),
    .init("last_index", \.lastIndex), .init("commit_index", \.commitIndex),
    .init("applied_index", \.appliedIndex), .init("snapshot_index", \.snapshotIndex),
    JSONField("state_hash") { HexadecimalNumber(number: $0.stateHash) }
      .parsed { (node, hash: HexadecimalNumber) in node.stateHash = hash.number },
    .init("revision", \.revision), .init("keys", \.keys), .init("disk_bytes", \.diskBytes),
    .init("reachable", \.reachable), .init(optional: "backups", \.makesBackups),
    .init(optional: "last_term", \.lastTerm),
  ]

  private static func detail(_ info: NodeInfoField) -> JSONField<Self> {
    var field = JSONField<Self>(info.name, schema: .named(info.kind.rawValue)) { node, json in
      guard let text = node.details.flatMap(info.read) else { return }
      json.name(info.name)
      if info.kind == .string { json.value(text) } else { json.value(document: text.utf8) }
    }
    field.read = { node, scanner throws(JSONError) in
      let text =
        info.kind == .string
        ? try scanner.readString() : String(decoding: try scanner.skipValue(), as: UTF8.self)
      var details = node.details ?? NodeProcessInfo()
      info.write(&details, text)
      node.details = details
    }
    return field
  }
}

extension NodeCondition: ParsedJSONRecord {
  package static var blank: Self { Self(.other, "") }
  package static let fields: [JSONField<Self>] = [
    .init("code", \.code), .init("message", \.message),
  ]
}

extension VirtualAddressStatus: ParsedJSONRecord {
  package static var schema: JSONSchema { .named("VIPHolder") }
  package static var blank: Self { Self(address: "", holder: nil) }
  package static let fields: [JSONField<Self>] = [
    .init("address", \.address), .init("holder", \.holder),
  ]
}

extension AddressSummary: ParsedJSONRecord {
  package static var blank: Self { Self() }
  package static let fields: [JSONField<Self>] = [
    JSONField("address", \.address).typed("IPAddress"), .init("name", \.name),
    JSONField("state", \.state).typed("AddressState"), .init("problem", \.problem),
    .init("holder", \.holder), .init("standby", \.hasStandby), .init("backends", \.backends),
    .init("failed_backends", \.failedBackends),
  ]
}

extension HostCheck: ParsedJSONRecord {
  package static var blank: Self { Self("", "") }
  package static let fields: [JSONField<Self>] = [
    .init("name", \.name), .init("result", \.result), .init(optional: "code", \.code),
    .init(optional: "peer", \.peer), .init("message", \.message),
  ]
}

extension NodeStatus.Role: ParsedJSONName { package static var unrecognized: Self { .unknown } }
extension MemberStatus: ParsedJSONName { package static var unrecognized: Self { .learner } }
extension HealthCode: ParsedJSONName { package static var unrecognized: Self { .other } }
extension HostCheck.Result: ParsedJSONName { package static var unrecognized: Self { .note } }
extension ServiceAddressCondition.State: ParsedJSONName {
  package static var unrecognized: Self { .unknown }
}

extension ClusterID: ParsedJSONValue {
  package static var schema: JSONSchema { String.schema }
  package func writeJSON(to json: inout JSONWriter) { json.value(description) }
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    let start = scanner.offset
    guard let cluster = Self(text: try scanner.readString()) else {
      throw .expected("a cluster id", at: start)
    }
    return cluster
  }

  /// Parses the format of `description`: `number.epoch`, with the number in hexadecimal.
  package init?(text: String) {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 2, let number = UInt64(parts[0], radix: 16), let epoch = UInt64(parts[1])
    else { return nil }
    self.init(number, epoch: epoch)
  }
}

private struct HexadecimalNumber: ParsedJSONValue {
  let number: UInt64

  static var schema: JSONSchema { String.schema }
  func writeJSON(to json: inout JSONWriter) { json.value(hexadecimal: number) }
  static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    let start = scanner.offset
    guard let number = UInt64(try scanner.readString(), radix: 16) else {
      throw .expected("hexadecimal digits", at: start)
    }
    return Self(number: number)
  }
}
