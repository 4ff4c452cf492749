internal import BinaryCodec
package import ClientProtocol
internal import Determinism
internal import RaftTypes

// Which keys live with a lease. The attachments of `LeaseTable` only say where to look: a deletion
// of many keys leaves theirs behind until history is compacted, and a snapshot has none of those.
extension StoreView {
  /// The first one from `start` on. What was deleted in one piece is passed in one step.
  func firstKey(of lease: LeaseID, from start: Bytes) -> Bytes? {
    var start = Array(start)
    while let attached = leases.firstAttached(to: lease, from: start),
      let record = attached.withUnsafeBytes({ Cursor(live, from: Position($0)).record })
    {
      if record.lease == lease.number { return Array(record.key)[...] }
      start = Array(record.key) + [0]
    }
    return nil
  }

  /// All of them, as ranges that hold no other key.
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

  /// Those behind one of them, as many as an answer has room for.
  func keys(of lease: LeaseID, after last: Bytes) -> (keys: [Bytes], more: Bool) {
    var (keys, bytes) = ([Bytes](), 0)
    while let key = firstKey(of: lease, from: (keys.last ?? last) + [0]) {
      guard keys.count < Limits.leaseKeysAtOnce, bytes < Limits.leaseKeyBytesAtOnce else {
        return (keys, true)
      }
      keys.append(key)
      bytes += key.count
    }
    return (keys, false)
  }

  /// All leases, the one that expires first in front.
  package var leasesByExpiry: [LeaseID] {
    var all: [(end: UInt64, renewal: UInt64, id: UInt64)] = []
    leases.leases.visit { id, lease in
      all.append((lease.end, lease.renewal, id))
      return true
    }
    return all.sorted(by: <).map { LeaseID($0.id) }
  }

  /// The lease that a put names and nobody granted. The first level took any.
  func unknownLease(of put: Put) -> LeaseID? {
    guard level > .first, let lease = put.lease, leases.leases[lease.number] == nil else {
      return nil
    }
    return lease
  }
}
