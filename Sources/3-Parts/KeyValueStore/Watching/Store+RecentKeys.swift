public import BinaryCodec
public import ClientProtocol

/// The keys that were written or buried after a revision: looking for them in the trees costs more
/// than the writes did. No part of the state.
struct RecentKeys: Sendable {
  let after: Revision
  let most: Int
  var keys: [Bytes] = []
}

extension Store {
  /// The keys that were written or deleted after a revision, some of them more than once. Quick
  /// for who goes on where he asked last.
  /// - Returns: nil when there are more than `most`, or many went at once.
  public mutating func changedKeys(after revision: Revision, most: Int) -> [Bytes]? {
    defer { recent = RecentKeys(after: contents.revision, most: most) }
    if let recent, recent.after == revision, revision >= contents.compacted,
      contents.deletions.since(revision.number).isEmpty
    {
      return recent.keys
    }
    var keys: [Bytes] = []
    return contents.changedKeys(after: revision, most: most) { keys.append($0) } ? keys : nil
  }

  /// It ends by itself when nobody asks any more.
  mutating func noteChange(of key: UnsafeRawBufferPointer) {
    guard let most = recent?.most else { return }
    if recent?.keys.count == most { recent = nil } else { recent?.keys.append(Array(key)[...]) }
  }
}
