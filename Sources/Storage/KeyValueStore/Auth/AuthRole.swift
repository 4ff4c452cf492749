internal import BinaryCodec
internal import ClientProtocol

/// A role's permissions, and the key ranges and hash that each change updates incrementally.
struct AuthRole: Sendable {
  /// Sorted by span. A single key and a range can have equal spans; the later grant comes last.
  private(set) var permissions: [Permission] = []
  private(set) var read = KeyRangeSet()
  private(set) var write = KeyRangeSet()
  /// Sum of the permissions' hashes.
  private(set) var permissionHash: UInt64 = 0
  /// Changes with the role's permissions. Below feature level 5, each user's own `authVersion`
  /// changes instead.
  var authVersion: UInt64 = 0

  /// - Precondition: the range is not empty.
  mutating func insert(_ permission: Permission) {
    let span = KeySpan(permission.range)
    permissions.insert(
      permission, at: permissions.prefixCount { !span.precedes(KeySpan($0.range)) })
    permissionHash &+= Self.hash(permission)
    if permission.access.reads { read.insert(span) }
    if permission.access.writes { write.insert(span) }
  }

  /// Removes the permission on exactly `range`, and returns whether there was one.
  mutating func remove(_ range: KeyRange) -> Bool {
    let span = KeySpan(range)
    let first = permissions.prefixCount { KeySpan($0.range).precedes(span) }
    let candidates = permissions.indices[first...].prefix(2)
    guard let index = candidates.first(where: { permissions[$0].range == range }) else {
      return false
    }
    let removed = permissions.remove(at: index)
    permissionHash &-= Self.hash(removed)
    let others = permissions
    func spans(in merged: KeySpan, except access: Permission.Access) -> [KeySpan] {
      others[others.prefixCount { $0.range.start.lexicographicallyPrecedes(merged.low) }...]
        .prefix { !merged.ends(before: $0.range.start) }
        .filter { $0.access != access }.map { KeySpan($0.range) }
    }
    if removed.access.reads { read.remove(span) { spans(in: $0, except: .write) } }
    if removed.access.writes { write.remove(span) { spans(in: $0, except: .read) } }
    return true
  }

  private static func hash(_ permission: Permission) -> UInt64 {
    StateHash.of(seed: 15) { permission.write(to: &$0) }
  }
}
