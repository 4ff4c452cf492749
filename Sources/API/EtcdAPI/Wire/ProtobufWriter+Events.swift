internal import BinaryCodec
internal import ClientProtocol

extension ProtobufWriter {
  /// Writes a repeated field of `mvccpb.Event`. Lengths are computed first, so that each value is
  /// copied once and never moved.
  mutating func write(_ field: Int, _ change: RevisionEvents) {
    for event in change.events {
      begin(field, length: event.messageSize(at: change.revision))
      if case .delete = event.kind { write(1, UInt64(1)) }
      write(2, event.item(at: change.revision))
      if let previous = event.previous { write(3, previous) }
    }
  }
}

extension RevisionEvents {
  /// The encoded size of the events, for a field number below 16.
  var fieldsSize: Int {
    events.reduce(0) { total, event in
      let size = event.messageSize(at: revision)
      return total + 1 + ProtobufWriter.size(of: UInt64(size)) + size
    }
  }
}

extension KeyEvent {
  /// The event's `kv` field. That of a deletion has only the key and the revision.
  fileprivate func item(at revision: Revision) -> KeyValue {
    if case .put(let item) = kind { return item }
    return KeyValue(
      key: key, value: [], createRevision: Revision(0), modRevision: revision, version: 0,
      lease: nil)
  }

  fileprivate func messageSize(at revision: Revision) -> Int {
    let typeSize = if case .delete = kind { 2 } else { 0 }
    return typeSize + item(at: revision).fieldSize(withValue: true)
      + (previous?.fieldSize(withValue: true) ?? 0)
  }
}
