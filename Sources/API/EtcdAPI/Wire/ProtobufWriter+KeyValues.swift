internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// etcd's `ResponseHeader`, the first field of every response.
struct EtcdResponseHeader {
  var cluster: UInt64
  var member: NodeID
  /// Nil is encoded as 0, which etcd sends in some responses.
  var revision: Revision?
  var term: Term
  /// The leader that this node knows as it responds. A hint for routing, which etcd added in 3.8.
  var leader: NodeID?
}

extension ProtobufWriter {
  mutating func write(_ header: EtcdResponseHeader) {
    write(1) {
      $0.write(1, header.cluster)
      $0.write(2, header.member.number)
      $0.write(3, header.revision?.number ?? 0)
      $0.write(4, header.term.number)
      $0.write(5, header.leader?.number ?? 0)
    }
  }

  /// Writes the header of a response nested in a transaction, which has only a revision.
  mutating func write(revision: Revision?) {
    write(1) { $0.write(3, revision?.number ?? 0) }
  }

  mutating func write(_ field: Int, _ item: some KeyValueRepresentable, withValue: Bool = true) {
    begin(field, length: item.messageSize(withValue: withValue))
    item.withBytes { key, value in
      if !key.isEmpty { begin(1, length: key.count) }
      append(raw: key)
      write(2, item.createRevision.number)
      write(3, item.modRevision.number)
      write(4, item.version)
      guard withValue, !value.isEmpty else { return }
      begin(5, length: value.count)
      append(raw: value)
    }
    write(6, item.lease?.number ?? 0)
  }

  /// Writes the fields of a `RangeResponse` that follow its header.
  mutating func write(_ range: RangeReadResult) {
    splice(2, range)
    write(3, range.more)
    write(4, range.count)
  }

  mutating func write(_ range: RangeResult) {
    for item in range.items { write(2, item) }
    write(3, range.more)
    write(4, range.count)
  }
}
