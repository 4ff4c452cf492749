package import BinaryCodec
package import ClientProtocol
package import KeyValueClient

extension RangeSequence {
  /// Calls `body` in key order for each key that is in this sequence or among the older keys.
  /// - Parameter older: returns the older keys in order, then nil.
  /// - Returns: whether there was any key.
  package func pair(
    with older: () async throws -> KeyValue?,
    body: (_ key: Bytes, _ old: KeyValue?, _ new: KeyValue?) async throws -> Void
  ) async throws -> Bool {
    var newer = makeAsyncIterator()
    var (old, new) = (try await older(), try await newer.next())
    let hasKeys = old != nil || new != nil
    while let key = [old?.key, new?.key].compactMap(\.self).min(by: {
      $0.lexicographicallyPrecedes($1)
    }) {
      try await body(key, old?.key == key ? old : nil, new?.key == key ? new : nil)
      if old?.key == key { old = try await older() }
      if new?.key == key { new = try await newer.next() }
    }
    return hasKeys
  }
}
