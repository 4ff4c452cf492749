internal import BinaryCodec
package import ClientProtocol
internal import Determinism
internal import RaftTypes

// Looks up the keys attached to a lease. `LeaseTable` keeps listing keys that a range deletion
// removed until they are compacted, whereas a table restored from a snapshot omits them. To get the
// same result on every node, each listed key is checked against the tree of live keys.
extension StoreView {
  /// The lease's first live key at or after `start`. A deleted range is skipped in one step.
  func firstKey(of lease: LeaseID, from start: Bytes) -> Bytes? {
    var start = Array(start)
    while let attached = leases.firstAttached(to: lease, from: start),
      let record = attached.withUnsafeBytes({ TreeCursor(live, from: KeyPosition($0)).record })
    {
      if record.lease == lease.number { return Array(record.key)[...] }
      start = Array(record.key) + [0]
    }
    return nil
  }

  /// Ranges that cover all of the lease's keys and no other key.
  func ranges(of lease: LeaseID) -> [KeyRange] {
    var ranges: [KeyRange] = []
    var next: Bytes? = []
    while let start = next.take(), let first = firstKey(of: lease, from: start) {
      _ = KeyRange(start: first, end: .unbounded).withBounds { rest in
        live.allSatisfy(in: rest) { record in
          if record.lease == lease.number { return true }
          next = Array(record.key)[...]
          return false
        }
      }
      ranges.append(KeyRange(start: first, end: next.map { .before($0) } ?? .unbounded))
    }
    return ranges
  }

  /// One page of the lease's keys after `last`.
  func keys(of lease: LeaseID, after last: Bytes) -> (keys: [Bytes], more: Bool) {
    var (keys, bytes) = ([Bytes](), 0)
    while let key = firstKey(of: lease, from: (keys.last ?? last) + [0]) {
      guard keys.count < Limits.leaseKeysPerPage, bytes < Limits.leaseKeyBytesPerPage else {
        return (keys, true)
      }
      keys.append(key)
      bytes += key.count
    }
    return (keys, false)
  }

  /// All leases, earliest expiry first.
  package var leasesByExpiry: [LeaseID] {
    var all: [(end: UInt64, renewal: UInt64, id: UInt64)] = []
    leases.leases.visit { id, lease in
      all.append((lease.expiry, lease.renewalSequence, id))
      return true
    }
    return all.sorted(by: <).map { LeaseID($0.id) }
  }

  /// Returns the lease ID in `put` if it refers to a lease that does not exist, otherwise nil.
  /// Always returns nil at feature level 1, which does not validate lease IDs.
  func unknownLease(of put: Put) -> LeaseID? {
    guard level > .first, let lease = put.lease, leases.leases[lease.number] == nil else {
      return nil
    }
    return lease
  }
}
