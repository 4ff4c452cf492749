import BinaryCodec

extension KeyEvent {
  private enum WireTag {
    static let put: UInt8 = 1
    static let delete: UInt8 = 2
  }

  func write(to writer: inout ByteWriter) {
    switch kind {
    case .put(let item):
      writer.write(WireTag.put)
      item.write(to: &writer)
    case .delete(let key):
      writer.write(WireTag.delete)
      writer.write(sized: key)
    }
    writer.write(optional: previous) { $1.write(to: &$0) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    let kind: Kind
    switch code {
    case WireTag.put: kind = .put(try KeyValue(from: &reader))
    case WireTag.delete: kind = .delete(key: try reader.readSized(limit: Limits.bytes))
    default: throw .unknown("event", value: UInt64(code))
    }
    self.init(kind, previous: try reader.readBool() ? try KeyValue(from: &reader) : nil)
  }
}

extension [RevisionEvents] {
  var encodedSize: Int {
    reduce(4) { sum, revision in
      revision.events.reduce(sum + 13) { sum, event in
        let item = if case .put(let item) = event.kind { item.encodedSize } else { event.key.count }
        return sum + 10 + item + (event.previous?.encodedSize ?? 0)
      }
    }
  }

  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for revision in self {
      writer.write(revision.revision.number)
      writer.write(revision.isPart)
      writer.write(UInt32(revision.events.count))
      for event in revision.events { event.write(to: &writer) }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self = []
    var budget = Limits.pageItems
    for _ in 0..<(try reader.readCount(limit: Limits.pageItems)) {
      let revision = Revision(try reader.readUInt64())
      let isPart = try reader.readBool()
      var events: [KeyEvent] = []
      let count = try reader.readCount(limit: budget)
      budget -= count
      for _ in 0..<count { events.append(try KeyEvent(from: &reader)) }
      append(RevisionEvents(revision: revision, events: events, isPart: isPart))
    }
  }
}

extension WatchQuery {
  func write(to writer: inout ByteWriter) {
    range.write(to: &writer)
    writer.write(optional: from) { $0.write($1.number) }
    writer.write(wantsPuts)
    writer.write(wantsDeletes)
    writer.write(wantsPrevious)
    writer.write(optional: progress) { $0.write($1) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(
      range: try KeyRange(from: &reader),
      from: try reader.readBool() ? Revision(try reader.readUInt64()) : nil,
      wantsPuts: try reader.readBool(), wantsDeletes: try reader.readBool(),
      wantsPrevious: try reader.readBool(),
      progress: try reader.readBool() ? try reader.readUInt32() : nil)
  }
}
