internal import BinaryCodec
package import ClientProtocol
internal import JSONText

extension EtcdGatewayClient {
  /// Applies the single-key puts and deletions of a transaction without comparisons.
  package func apply(_ transaction: Transaction) async throws(ClientError) {
    let operations = transaction.success.compactMap { operation -> String? in
      if case .delete(let delete) = operation {
        return #"{"request_delete_range":{"key":"\#(Self.base64(delete.range.start))"}}"#
      }
      guard case .put(let put) = operation else { return nil }
      return """
        {"request_put":{"key":"\(Self.base64(put.key))","value":"\(Self.base64(put.value))",\
        "lease":"\(put.lease?.signed ?? 0)"}}
        """
    }
    try await write("/v3/kv/txn", #"{"success":[\#(operations.joined(separator: ","))]}"#)
  }

  /// Grants a lease with the ID that it has in another cluster.
  /// - Returns: false if a lease with this ID exists, possibly from a retry of this request.
  package func grantLease(_ id: LeaseID, seconds: UInt64) async throws(ClientError) -> Bool {
    do throws(ClientError) {
      try await write("/v3/lease/grant", #"{"ID":"\#(id.signed)","TTL":"\#(seconds)"}"#)
      return true
    } catch {
      guard error.code == .leaseExists else { throw error }
      return false
    }
  }

  package func revokeLease(_ id: LeaseID) async throws(ClientError) {
    try await write("/v3/kv/lease/revoke", #"{"ID":"\#(id.signed)"}"#)
  }

  /// - Returns: the IDs of the leases that had already expired or been revoked.
  package func renewLeases(_ ids: [LeaseID]) async throws(ClientError) -> [LeaseID] {
    let body = ids.map { #"{"ID":"\#($0.signed)"}"# }.joined()
    return try await call("/v3/lease/keepalive", body, .write(ifUnknown: .sendAgain)) {
      reply throws(ReplyDecodingError) in
      let lines = reply.split(separator: UInt8(ascii: "\n"))
      guard lines.count == ids.count else {
        throw .malformed("\(lines.count) TTLs for \(ids.count) leases")
      }
      var expired: [LeaseID] = []
      for (id, line) in zip(ids, lines) {
        let seconds = try JSONReplyParser.document(Array(line)) { scanner throws(JSONError) in
          try JSONReplyParser.member("result", &scanner) { scanner throws(JSONError) in
            try EtcdJSONParser.number(named: "TTL", &scanner)
          }
        }
        if seconds == 0 { expired.append(id) }
      }
      return expired
    }
  }
}
