public import BinaryCodec
public import ClientProtocol
internal import JSONText

extension KeyValueClient {
  /// Returns the largest prefixes directly below `prefix`, which needs read permission.
  public func usage(of prefix: Bytes = [], limit: Int = 20) async throws(ClientError)
    -> StorageUsage
  {
    try await usageDocument(of: prefix, limit: limit).0
  }

  /// Returns the busiest clients of the node that responds. Only root sees other users.
  public func clientUsage(limit: Int = 20) async throws(ClientError) -> [ClientUsage] {
    var request = HTTPRequest(.get, "/v1/usage/clients?limit=\(limit)")
    request.acceptsTimeoutParameter = false
    return try await read(request, JSONReplyParser.clients).0
  }

  /// Returns a client with the same credentials and TLS settings for the node at `address`.
  package func reaching(_ address: String) throws(ClientError) -> KeyValueClient {
    guard var endpoint = Endpoint(address) else { throw .badRequest("\(address) is not host:port") }
    endpoint.isSecure = configuration.endpoints.contains(where: \.isSecure)
    var single = configuration
    single.endpoints = [endpoint]
    return KeyValueClient(single, group: group)
  }

  /// Returns the quotas on prefixes that the caller may read.
  public func quotas() async throws(ClientError) -> [QuotaUsage] { try await quotasDocument().0 }

  /// Sets the quota of a prefix, replacing any earlier one. It must have a limit.
  public func setQuota(_ quota: Quota) async throws(ClientError) {
    let limits = [("size", quota.size), ("keys", quota.keys)].compactMap { name, limit in
      limit.map { "&\(name)=\($0)" }
    }
    let options = limits.joined() + (quota.warnsOnly ? "&warn_only=true" : "")
    try await send(HTTPRequest(.put, Self.target("quotas", quota.prefix) + options))
  }

  /// Removes the quota of a prefix, if it has one.
  public func removeQuota(of prefix: Bytes) async throws(ClientError) {
    try await send(HTTPRequest(.delete, Self.target("quotas", prefix)))
  }

  package func usageDocument(of prefix: Bytes, limit: Int) async throws(ClientError)
    -> (StorageUsage, [UInt8])
  {
    let request = HTTPRequest(.get, Self.target("usage", prefix) + "&limit=\(limit)")
    return try await read(request, JSONReplyParser.storageUsage)
  }

  package func quotasDocument() async throws(ClientError) -> ([QuotaUsage], [UInt8]) {
    try await read(HTTPRequest(.get, "/v1/quotas"), JSONReplyParser.quotas)
  }

  private static func target(_ route: String, _ prefix: Bytes) -> String {
    "/v1/\(route)?prefix=" + URLBuilder.percentEncoded(prefix)
  }
}

extension JSONReplyParser {
  fileprivate static func storageUsage(_ scanner: inout JSONScanner) throws(JSONError)
    -> StorageUsage
  {
    var usage = StorageUsage(prefixes: [], total: .init([]), isApproximate: false)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "prefixes": usage.prefixes = try array(&scanner, of: prefixUsage)
      case "total": usage.total = try prefixUsage(&scanner)
      case "approximate": usage.isApproximate = try scanner.readBool()
      default: return false
      }
      return true
    }
    return usage
  }

  private static func prefixUsage(_ scanner: inout JSONScanner) throws(JSONError)
    -> StorageUsage.Prefix
  {
    let row = try UsageRow(&scanner)
    return StorageUsage.Prefix(
      row.prefix, keys: try row["keys"], bytes: try row["bytes"],
      historyBytes: try row["history_bytes"])
  }

  fileprivate static func quotas(_ scanner: inout JSONScanner) throws(JSONError) -> [QuotaUsage] {
    try rows("quotas", &scanner).map { row throws(JSONError) in
      let quota = Quota(
        prefix: row.prefix, size: row.number("size"), keys: row.number("keys"),
        warnsOnly: row.warnsOnly)
      return QuotaUsage(quota, size: try row["used_size"], keys: try row["used_keys"])
    }
  }

  fileprivate static func clients(_ scanner: inout JSONScanner) throws(JSONError) -> [ClientUsage] {
    try rows("clients", &scanner).map { row throws(JSONError) in
      var usage = ClientUsage(try required(row.client, "user"))
      for (name, path) in ClientUsage.fields { usage[keyPath: path] = try row["\(name)"] }
      return usage
    }
  }

  private static func rows(_ list: String, _ scanner: inout JSONScanner) throws(JSONError)
    -> [UsageRow]
  {
    var rows: [UsageRow]?
    try members(&scanner) { name, scanner throws(JSONError) in
      if name == list { rows = try array(&scanner, of: UsageRow.init) }
      return name == list
    }
    return try required(rows, list)
  }
}

/// One row of a usage or quota response: its key prefix or client, and its numeric fields.
private struct UsageRow {
  var prefix: Bytes = []
  var client: ClientUsage.ID?
  var warnsOnly = false
  private var numbers: [(name: String, value: UInt64)] = []

  init(_ scanner: inout JSONScanner) throws(JSONError) {
    try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "prefix": prefix = try scanner.readBytes()
      case "prefix_b64": prefix = try scanner.readBase64()
      case "user": client = .user(try scanner.readString())
      case "address": client = .address(try scanner.readString())
      case "warn_only": warnsOnly = try scanner.readBool()
      default:
        guard try scanner.peek() == .number else { return false }
        numbers.append((name, try scanner.readUInt64()))
      }
      return true
    }
  }

  func number(_ name: String) -> UInt64? { numbers.first { $0.name == name }?.value }

  subscript(name: String) -> UInt64 {
    get throws(JSONError) { try JSONReplyParser.required(number(name), name) }
  }
}
