package import BinaryCodec
package import ClientProtocol
package import KeyValueClient

/// A lock or election with its holders and waiters. The store has no table of locks, so they are
/// recognized by the layout of their keys.
package struct LockListing {
  package let name: Bytes
  package let slots: Int
  /// The holders, then the waiters, in the order in which they get the lock.
  package let entries: [(item: KeyValue, owner: Bytes)]

  /// The libraries etcd3 and etcd3gw, and tooz, keep a lock in one leased key under these prefixes.
  private static let singleKeyPrefixes = ["/locks/", "/tooz/locks"]

  /// The key that describes a semaphore's holder, whose own key must contain only `slots=N`. It is
  /// no entry of the queue, because it has a further slash.
  package static func ownerKey(of name: Bytes, _ lease: LeaseID) -> Bytes {
    name + "/\(String(lease.number, radix: 16))/owner".utf8
  }

  /// The locks that have a key in the query's range, ordered by key.
  package static func all(in query: RangeQuery, _ client: KeyValueClient) async throws
    -> [LockListing]
  {
    var (locks, seen, scan) = ([LockListing](), Set<Bytes>(), query)
    scan.content = .keysOnly
    for try await item in client.range(scan) {
      guard let lease = item.lease, let slash = item.key.lastIndex(of: UInt8(ascii: "/")) else {
        continue
      }
      // A queue's key ends in its lease's ID: hexadecimal, or decimal with etcd3 for Node.js.
      let last = item.key[(slash + 1)...]
      if [16, 10].contains(where: { last.elementsEqual(String(lease.number, radix: $0).utf8) }) {
        guard seen.insert(item.key[..<slash]).inserted else { continue }
        locks.append(try await queue(item.key[..<slash], at: query.revision, client))
      } else if singleKeyPrefixes.contains(where: { item.key.starts(with: $0.utf8) }),
        !item.key.reversed().starts(with: ownerKey(of: [], lease).reversed()),
        let holder = try await client.get(item.key, revision: query.revision)
      {
        locks.append(LockListing(name: item.key, slots: 1, entries: [(holder, holder.value)]))
      }
    }
    // A lock may have been released since the scan.
    return locks.filter { !$0.entries.isEmpty }
  }

  private static func queue(_ name: Bytes, at revision: Revision?, _ client: KeyValueClient)
    async throws -> LockListing
  {
    let layout = LockGuard(name: name, token: Revision(0))
    var items: [Bytes: KeyValue] = [:]
    for try await item in client.range(RangeQuery(range: layout.places, revision: revision)) {
      items[item.key] = item
    }
    let queue = items.values.filter { layout.isPlace($0.key) }.sorted {
      $0.createRevision == $1.createRevision
        ? $0.key.lexicographicallyPrecedes($1.key) : $0.createRevision < $1.createRevision
    }
    let slots = LockGuard.slots(queue.first?.value ?? [])
    let entries = queue.map { item in
      (
        item,
        slots == 1 ? item.value : item.lease.flatMap { items[ownerKey(of: name, $0)]?.value } ?? []
      )
    }
    return LockListing(name: name, slots: slots, entries: entries)
  }
}
