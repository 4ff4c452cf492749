public import ClientProtocol
internal import JSONText
public import RaftTypes

extension KeyValueClient {
  /// The cluster as the answering node sees it.
  public func status() async throws(ClientError) -> ClusterStatus {
    try await statusDocument().0
  }

  /// Hands leadership to `target`, or to the best follower; returns the new leader.
  ///
  /// A lost reply is `unknown`: ask `status` before trying again.
  public func transferLeadership(to target: NodeID?) async throws(ClientError) -> NodeID {
    var writer = JSONWriter()
    writer.beginObject()
    if let target { writer.member("to", target.number) }
    writer.endObject()
    let request = HTTPRequest(.post, "/v1/cluster/leader/transfer", body: writer.bytes[...])
    return try await perform(request, .write(ifUnknown: .fail)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        var leader: UInt64?
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          guard name == "leader" else { return false }
          leader = try scanner.readUInt64()
          return true
        }
        return NodeID(try ReplyReader.required(leader, "leader"))
      }
    }
  }

  /// Raises the cluster to the newest level that all its members' programs know, and returns it.
  /// There is no way back; docs/guides/UPGRADING.md says what it is good for.
  public func upgrade() async throws(ClientError) -> Level {
    let request = HTTPRequest(.post, "/v1/cluster/upgrade")
    // Where it was done already, nothing changes.
    return try await perform(request, .write(ifUnknown: .sendAgain)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        var level: Level?
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          guard name == "level" else { return false }
          level = try ReplyReader.level(&scanner)
          return true
        }
        return try ReplyReader.required(level, "level")
      }
    }
  }

  /// Has the leader write a snapshot of its state now, and waits for it, a minute at most.
  ///
  /// - Parameter ifUnknown: a second snapshot does no harm; of a large state it takes time.
  public func takeSnapshot(
    ifUnknown: UnknownOutcome = .sendAgain
  ) async throws(ClientError) -> SnapshotAnswer {
    let request = HTTPRequest(.post, "/v1/snapshot")
    return try await perform(request, .write(ifUnknown: ifUnknown)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.snapshot(&scanner)
      }
    }
  }
}

extension KeyValueClient {
  /// `status`, and the document it was read from.
  package func statusDocument() async throws(ClientError) -> (ClusterStatus, [UInt8]) {
    try await perform(HTTPRequest(.get, "/v1/cluster"), .read) { reply throws(ReplyFault) in
      let status = try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.clusterStatus(&scanner)
      }
      return (status, reply.body)
    }
  }

  /// The longest key and the longest value that the answering node takes, in bytes.
  package func longestRecord() async throws(ClientError) -> (key: UInt64, value: UInt64) {
    var request = HTTPRequest(.get, "/v1/cluster/limits")
    request.takesTimeout = false
    return try await perform(request, .read) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        var (key, value): (UInt64?, UInt64?) = (nil, nil)
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          switch name {
          case "key_bytes": key = try scanner.readUInt64()
          case "value_bytes": value = try scanner.readUInt64()
          default: return false
          }
          return true
        }
        return (
          try ReplyReader.required(key, "key_bytes"), try ReplyReader.required(value, "value_bytes")
        )
      }
    }
  }
}
