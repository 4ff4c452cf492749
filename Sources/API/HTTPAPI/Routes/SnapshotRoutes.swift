internal import ClientProtocol
internal import ClientServices
internal import JSONText
internal import RaftTypes

/// Routes that create and download snapshots.
enum SnapshotRoutes {
  static let all = [
    Route(
      .post, "/v1/snapshot",
      "snapshots every node at the same index; returns when this node has finished"
    ) { _, _ in .submit(.takeSnapshot, .snapshot) },
    Route(
      .get, "/v1/snapshot",
      "downloads this node's latest snapshot, or the one at `term` and `index`",
      [.term, .index, .offset], download: chunkRequest),
  ]

  private static func chunkRequest(_ request: Request) throws(ClientError) -> SnapshotReadRequest {
    let parameters = request.parameters
    let offset = try parameters.number(.offset) ?? 0
    switch (try parameters.number(.term), try parameters.number(.index)) {
    case (nil, nil) where offset == 0: return SnapshotReadRequest(position: nil, offset: 0)
    case (let term?, let index?):
      let position = LogPosition(term: Term(term), index: LogIndex(index))
      return SnapshotReadRequest(position: position, offset: offset)
    case (nil, _), (_, nil):
      throw .badRequest("specify both term and index, or neither for the latest snapshot")
    }
  }
}

extension ReplyRenderer {
  fileprivate static let snapshot = ReplyRenderer(.other) { reply, response throws(ClientError) in
    guard case .snapshotTaken(let position, let bytes) = reply else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("term", position.term.number)
    response.json.member("index", position.index.number)
    response.json.member("bytes", bytes)
    response.json.endObject()
  }
}
