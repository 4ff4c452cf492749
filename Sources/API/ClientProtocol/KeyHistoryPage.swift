package import BinaryCodec
public import RaftTypes

/// One page of the retained puts and deletions in a key range: newest first, and by key within a
/// revision.
public struct KeyHistoryPage: Hashable, Sendable {
  public var entries: [KeyHistoryEntry] = []
  /// Whether older entries follow this page.
  public var more = false
  /// Whether the range also covers keys that the caller may not read, which are left out.
  public var isPartial = false
  /// Versions that were replaced or deleted up to this revision are gone. Zero if none are.
  public var compacted = Revision(0)

  public init() {}
}

/// A put or deletion of one key, with its time and author.
public struct KeyHistoryEntry: Hashable, Sendable {
  /// The key as it was written. A deletion has only `key` and `modRevision`.
  public let item: KeyValue
  /// The time of the write, rounded down to a whole second. Nil if it is no longer recorded.
  public let time: LogTime?
  public let author: RevisionAuthor

  public var isDeletion: Bool { item.version == 0 }

  public init(_ item: KeyValue, time: LogTime?, author: RevisionAuthor) {
    (self.item, self.time, self.author) = (item, time, author)
  }
}

/// Who created a revision.
public enum RevisionAuthor: Hashable, Sendable {
  /// The revision is compacted, or was written without authentication or below feature level 7.
  case unknown
  case leaseExpiry
  /// If `isRemoved`, a user who has the same name today is someone else.
  case user(String, isRemoved: Bool)
}

/// Selects a `KeyHistoryPage`.
package struct KeyHistoryQuery: Hashable, Sendable {
  package let range: KeyRange
  package let limit: UInt32
  /// The newest revision to include, or nil for the current one.
  package var revision: Revision?
  /// The last key of `revision` that an earlier page returned, or empty.
  package var after: Bytes = []

  package init(range: KeyRange, limit: UInt32) { (self.range, self.limit) = (range, limit) }
}

extension KeyHistoryQuery {
  var encodedSize: Int { 17 + range.encodedSize + after.count }

  func write(to writer: inout ByteWriter) {
    range.write(to: &writer)
    writer.write(limit)
    writer.write(optional: revision) { $0.write($1.number) }
    writer.write(sized: after)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(range: try KeyRange(from: &reader), limit: try reader.readUInt32())
    revision = try reader.readBool() ? Revision(try reader.readUInt64()) : nil
    after = try reader.readSized(limit: Limits.bytes)
  }
}

extension KeyHistoryPage {
  var encodedSize: Int { entries.reduce(14) { $0 + 15 + Limits.userName + $1.item.encodedSize } }

  func write(to writer: inout ByteWriter) {
    for flag in [more, isPartial] { writer.write(flag) }
    writer.write(compacted.number)
    writer.write(UInt32(entries.count))
    for entry in entries {
      entry.item.write(to: &writer)
      writer.write(optional: entry.time) { $0.write($1.milliseconds) }
      guard case .user(let name, let isRemoved) = entry.author else {
        for flag in [false, entry.author == .leaseExpiry] { writer.write(flag) }
        continue
      }
      writer.write(optional: name) { $0.write(text: $1) }
      writer.write(isRemoved)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init()
    (more, isPartial) = (try reader.readBool(), try reader.readBool())
    compacted = Revision(try reader.readUInt64())
    for _ in 0..<(try reader.readCount(limit: Limits.pageItems)) {
      let item = try KeyValue(from: &reader)
      let time = try reader.readBool() ? LogTime(milliseconds: try reader.readUInt64()) : nil
      let name = try reader.readBool() ? try reader.readText(limit: Limits.userName) : nil
      let flag = try reader.readBool()
      let user = name.map { RevisionAuthor.user($0, isRemoved: flag) }
      entries.append(.init(item, time: time, author: user ?? (flag ? .leaseExpiry : .unknown)))
    }
  }
}
