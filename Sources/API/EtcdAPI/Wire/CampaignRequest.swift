internal import BinaryCodec
internal import ClientProtocol

/// Decodes etcd's `LockRequest` and `CampaignRequest`. Fields are copied, because a slice would
/// keep the whole message for as long as the client waits.
struct CampaignRequest: RequestMessage {
  var name: Bytes = []
  var lease: Int64 = 0
  var value: Bytes = []

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: name = Array(try field.bytes())[...]
    case 2: lease = try field.int64()
    case 3: value = Array(try field.bytes())[...]
    case _: break
    }
  }
}

/// A client's proof that it is the leader of an election.
struct LeaderKey: RequestMessage {
  var name: Bytes = []
  var key: Bytes = []
  var revision: Int64 = 0
  var lease: Int64 = 0

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: name = try field.bytes()
    case 2: key = try field.bytes()
    case 3: revision = try field.int64()
    case 4: lease = try field.int64()
    case _: break
    }
  }

  func write(_ field: Int, to writer: inout ProtobufWriter) {
    writer.write(field) {
      $0.write(1, name)
      $0.write(2, key)
      $0.write(3, revision)
      $0.write(4, lease)
    }
  }

  var isUnchanged: Comparison {
    Comparison(
      range: .key(key), relation: .equal,
      target: .createRevision(Revision(UInt64(bitPattern: revision))))
  }
}

/// Decodes etcd's `ProclaimRequest` and `ResignRequest`.
struct ProclaimOrResignRequest: RequestMessage {
  var leader: LeaderKey?
  var value: Bytes = []

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: leader = try LeaderKey(try field.bytes())
    case 2: value = try field.bytes()
    case _: break
    }
  }
}
