internal import AdminJSON
public import ClientProtocol
internal import JSONText
public import RaftTypes

extension KeyValueClient {
  /// Returns the cluster status as seen by the responding node.
  public func status() async throws(ClientError) -> ClusterStatus {
    try await statusDocument().0
  }

  /// Transfers leadership to `target`, or to the best follower, and returns the new leader.
  ///
  /// After a lost reply the outcome is `unknown`: check `status` before retrying.
  public func transferLeadership(to target: NodeID?) async throws(ClientError) -> NodeID {
    var writer = JSONWriter()
    writer.beginObject()
    if let target { writer.member("to", target.number) }
    writer.endObject()
    let request = HTTPRequest(.post, "/v1/cluster/leader/transfer", body: writer.bytes[...])
    let (isPending, number, responder) = try await perform(request, .write(ifUnknown: .fail)) {
      reply throws(ReplyDecodingError) in
      let isPending = reply.status == 202
      return try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        var number: UInt64?
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          guard name == (isPending ? "term" : "leader") else { return false }
          number = try scanner.readUInt64()
          return true
        }
        let value = try JSONReplyParser.required(number, isPending ? "term" : "leader")
        return (isPending, value, reply.node.map { NodeID($0) })
      }
    }
    guard isPending else { return NodeID(number) }
    return try await successor(of: responder, after: Term(number), expecting: target)
  }

  /// Polls for the new leader. A transfer requested at the virtual IP returns 202 without a result,
  /// because the old leader releases that address first.
  private func successor(
    of formerLeader: NodeID?, after term: Term, expecting target: NodeID?
  ) async throws(ClientError) -> NodeID {
    let deadline = ContinuousClock.now + configuration.deadline
    while .now < deadline, (try? await Task.sleep(for: Limits.transferPollInterval)) != nil {
      guard let status = try? await status(), status.term > term, let leader = status.leader else {
        continue
      }
      if target.map({ leader == $0 }) ?? (leader != formerLeader) { return leader }
    }
    throw ClientError(
      .transferFailed, "the leadership transfer began but is not confirmed; check kvctl status",
      outcome: .unknown, retryable: false)
  }

  /// Raises the cluster to the highest feature level that all members support, and returns that
  /// level. This is irreversible; see docs/guides/UPGRADING.md.
  public func upgrade() async throws(ClientError) -> FeatureLevel {
    try await upgrade(force: false)
  }

  /// - Parameter force: whether to upgrade even if a member is unreachable, or has recently
  ///   received a duration without a unit, which level 7 rejects.
  public func upgrade(force: Bool) async throws(ClientError) -> FeatureLevel {
    let request = HTTPRequest(.post, "/v1/cluster/upgrade" + (force ? "?force" : ""))
    // The upgrade is idempotent.
    return try await perform(request, .write(ifUnknown: .sendAgain)) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        var level: FeatureLevel?
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          guard name == "level" else { return false }
          level = try FeatureLevel.readJSON(from: &scanner)
          return true
        }
        return try JSONReplyParser.required(level, "level")
      }
    }
  }

  /// Makes the leader write a snapshot now, and waits up to a minute for it.
  ///
  /// - Parameter ifUnknown: whether to retry after a lost reply. A second snapshot is harmless, but
  ///   slow for a large store.
  public func takeSnapshot(
    ifUnknown: UnknownOutcomePolicy = .sendAgain
  ) async throws(ClientError) -> SnapshotResponse {
    let request = HTTPRequest(.post, "/v1/snapshot")
    return try await perform(request, .write(ifUnknown: ifUnknown)) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.snapshot(&scanner)
      }
    }
  }
}

extension KeyValueClient {
  /// Returns the cluster status together with the raw JSON response.
  package func statusDocument() async throws(ClientError) -> (ClusterStatus, [UInt8]) {
    let (status, body) = try await read(
      HTTPRequest(.get, "/v1/cluster"), ClusterStatus.readJSON)
    // A node older than 0.4.0 reports no health conditions, so its cluster would look healthy.
    guard status.newestLevel >= .oldestLive else { throw .olderRelease }
    return (status, body)
  }

  /// The maximum key and value sizes that the responding node accepts, in bytes.
  package func recordSizeLimits() async throws(ClientError) -> (key: UInt64, value: UInt64) {
    var request = HTTPRequest(.get, "/v1/cluster/limits")
    request.acceptsTimeoutParameter = false
    return try await perform(request, .read) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        var (key, value): (UInt64?, UInt64?) = (nil, nil)
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          switch name {
          case "key_bytes": key = try scanner.readUInt64()
          case "value_bytes": value = try scanner.readUInt64()
          default: return false
          }
          return true
        }
        return (
          try JSONReplyParser.required(key, "key_bytes"),
          try JSONReplyParser.required(value, "value_bytes")
        )
      }
    }
  }
}

extension ClientError {
  package static let olderRelease = badRequest(
    "the node runs a release of Quoin before 0.4.0: use that release's client, or see "
      + "docs/guides/UPGRADING.md")
}
