internal import EntryFormat
internal import RaftTypes

/// Consecutive entries of one term that fit in a single record.
struct SingleRecordEntries {
  let kind: RecordHeader.RecordType
  let entries: ArraySlice<Entry>
  /// The encoded size of the entries in bytes, before compression.
  let size: Int

  var term: Term { entries[entries.startIndex].term }
  var first: LogIndex { entries[entries.startIndex].index }
  var next: LogIndex { first + entries.count }

  /// Splits `entries` into as few chunks as possible, preserving order.
  static func chunks(_ kind: RecordHeader.RecordType, _ entries: [Entry]) -> [SingleRecordEntries] {
    var chunks: [SingleRecordEntries] = []
    var start = entries.startIndex
    while start < entries.endIndex {
      let head = entries[start].position
      var size = EntryFormat.size(of: entries[start])
      var end = start + 1
      while end < entries.endIndex, entries[end].term == head.term,
        entries[end].index == head.index + (end - start)
      {
        let extendedSize = size + EntryFormat.size(of: entries[end])
        guard extendedSize <= Limits.targetRecordBytes else { break }
        size = extendedSize
        end += 1
      }
      chunks.append(SingleRecordEntries(kind: kind, entries: entries[start..<end], size: size))
      start = end
    }
    return chunks
  }
}
