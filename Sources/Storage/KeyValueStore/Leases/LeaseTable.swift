internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The leases and their attached keys.
///
/// Expiry is measured on a replicated lease clock. The leader advances the lease clock by the time
/// elapsed on its local monotonic clock, and records the value in the log (`LeaseOperation.pass`).
/// The next leader continues from that value, so remaining TTLs survive leader changes and wall
/// clocks have no effect. The lease clock never runs ahead of real time, so a lease lasts at least
/// its TTL.
struct LeaseTable: ReplicatedMetadataTable {
  struct LeaseState: Sendable {
    /// The lease's TTL in milliseconds.
    let timeToLive: UInt64
    /// The expiry time on the lease clock, in milliseconds.
    var expiry: UInt64
    /// The user whose quota the lease counts against. Any user who knows the ID may use the lease.
    var owner: String?
    /// Whether the lease was created for a put with a TTL. Such a lease is removed with its last
    /// key.
    var isImplicit = false
    /// Breaks ties between leases with the same expiry time. Not replicated: 0 after a snapshot
    /// restore.
    var renewalSequence: UInt64 = 0

    /// The time to live, with `isImplicit` in its highest bit.
    var encodedTTL: UInt64 { timeToLive | (isImplicit ? 1 << 63 : 0) }
  }

  /// A key that is deleted when its lease ends.
  private struct KeyAttachment: Comparable, Sendable {
    let lease: UInt64
    /// The key's bytes. They are copied because a slice would retain the whole log entry's buffer.
    let key: [UInt8]

    static func < (a: KeyAttachment, b: KeyAttachment) -> Bool {
      a.lease != b.lease ? a.lease < b.lease : a.key.lexicographicallyPrecedes(b.key)
    }
  }

  private(set) var leases = ChunkedMap<UInt64, LeaseState>()
  /// The keys attached to each lease ID. Includes IDs that were never granted, because feature
  /// level 1 did not validate lease IDs.
  private var attachments = ChunkedMap<KeyAttachment, Void>()
  /// The replicated lease clock, in milliseconds.
  private(set) var clock: UInt64 = 0
  /// Lease IDs, grouped into buckets by the time of their next expiry check. A renewed lease stays
  /// in its old bucket until that bucket is checked, and only then moves to a later one. This index
  /// is not replicated.
  private var expiryBuckets = ChunkedMap<UInt64, [UInt64]>()
  private static let bucketDuration: UInt64 = 50
  /// The leases whose expiry this node proposed as leader, but which have not been removed yet.
  /// Maps each lease ID to the time of the proposal on the lease clock.
  private var proposedExpiries = ChunkedMap<UInt64, UInt64>()
  private var lastScanTime: UInt64 = 0
  private(set) var implicitCount = 0
  private var renewals: UInt64 = 0
  private var quota = UserQuota(limit: Limits.leases)
  /// Sum of the leases' hashes.
  private var leaseHash: UInt64 = 0

  var stateHash: UInt64 {
    var hash = StateHash(seed: 8)
    hash.combine(leaseHash)
    hash.combine(clock)
    return hash.value
  }

  // MARK: Leases

  /// - Parameter uniqueID: the lease ID to assign if the client did not request one.
  mutating func grant(
    _ requestedID: LeaseID?, timeToLive: UInt64, uniqueID: UInt64, for user: String?,
    isImplicit: Bool,
    at level: FeatureLevel
  ) -> CommandResult.Outcome {
    guard quota.admits(1, for: user, at: level) else {
      return .refused(.tooManyLeases(limit: UInt64(Limits.leases)))
    }
    if let requestedID, leases[requestedID.number] != nil {
      return .refused(.leaseExists(requestedID))
    }
    // Skip generated IDs that are already in use, because clients may also choose their own lease
    // IDs.
    var id = requestedID?.number ?? uniqueID
    while leases[id] != nil { id += 1 }
    let bounded = min(max(timeToLive, Limits.leaseTime.lowerBound), Limits.leaseTime.upperBound)
    let owner = level >= UserQuota.perUserLevel ? user : nil
    renewals += 1
    let lease = LeaseState(
      timeToLive: bounded, expiry: expiry(after: bounded), owner: owner, isImplicit: isImplicit,
      renewalSequence: renewals)
    put(lease, as: id)
    return .lease(LeaseView(id: LeaseID(id), timeToLive: bounded, left: bounded))
  }

  /// Restarts the lease's TTL.
  /// - Returns: the TTL in milliseconds, or 0 if the lease does not exist.
  mutating func renew(_ lease: LeaseID) -> UInt64 {
    renewals += 1
    let (id, clock, renewalSequence) = (lease.number, clock, renewals)
    let change = leases.update(id) { lease in
      let old = Self.hash(id, lease)
      lease.expiry = Self.expiry(after: lease.timeToLive, clock)
      lease.renewalSequence = renewalSequence
      return (lease.timeToLive, Self.hash(id, lease) &- old)
    }
    guard let (timeToLive, difference) = change else { return 0 }
    leaseHash &+= difference
    return timeToLive
  }

  /// The expiry time of a lease granted or renewed at `clock`. The leader's lease clock may be up
  /// to `Limits.clockSlack` ahead of that logged value, so the slack is added to prevent early
  /// expiry.
  private static func expiry(after timeToLive: UInt64, _ clock: UInt64) -> UInt64 {
    clock + Limits.clockSlack + timeToLive
  }

  private func expiry(after timeToLive: UInt64) -> UInt64 { Self.expiry(after: timeToLive, clock) }

  /// Advances the lease clock and cleans up overdue expiry buckets. Followers never scan for
  /// expired leases, so their buckets would otherwise accumulate.
  mutating func advanceClock(to time: UInt64) {
    clock = max(clock, time)
    var budget = Limits.leaseExpiryBatch
    while budget > 0, let bucket = firstBucket, (bucket + 20) * Self.bucketDuration <= clock {
      var ids = expiryBuckets.remove(bucket) ?? []
      while budget > 0, let id = ids.popLast() {
        budget -= 1
        if let lease = leases[id] { scheduleCheck(of: id, at: max(lease.expiry, clock)) }
      }
      if !ids.isEmpty { expiryBuckets[bucket] = ids }
    }
  }

  private var firstBucket: UInt64? {
    var first: UInt64?
    expiryBuckets.visit { bucket, _ in
      first = bucket
      return false
    }
    return first
  }

  /// Removes a lease without deleting its keys.
  /// - Returns: false if there is no such lease.
  mutating func remove(_ lease: LeaseID) -> Bool {
    guard let old = leases.remove(lease.number) else { return false }
    leaseHash &-= Self.hash(lease.number, old)
    quota.add(-1, for: old.owner)
    proposedExpiries.remove(lease.number)
    if old.isImplicit { implicitCount -= 1 }
    // Remove the ID from its expiry bucket now. Otherwise long-TTL leases that are revoked early
    // would accumulate in `expiryBuckets`.
    let bucket = Self.bucket(of: old.expiry)
    let isEmpty = expiryBuckets.update(bucket) { ids in
      if ids.count <= Limits.expiryBucketSearch { ids.removeAll { $0 == lease.number } }
      return ids.isEmpty
    }
    if isEmpty == true { expiryBuckets.remove(bucket) }
    return true
  }

  func isExpired(_ lease: LeaseID) -> Bool {
    leases[lease.number].map { $0.expiry <= clock } ?? false
  }

  func view(of lease: LeaseID, keys: [Bytes] = []) -> LeaseView? {
    leases[lease.number].map {
      LeaseView(
        id: lease, timeToLive: $0.timeToLive,
        left: $0.expiry > clock ? min($0.expiry - clock, $0.timeToLive) : 0, keys: keys)
    }
  }

  func page(after start: LeaseID?, limit: Int) -> (leases: [LeaseView], more: Bool) {
    var ids: [LeaseID] = []
    let start = start?.number ?? 0
    guard start < .max else { return ([], false) }
    leases.visit(from: start + 1) { id, _ in
      ids.append(LeaseID(id))
      return ids.count <= limit
    }
    return (ids.prefix(limit).compactMap { view(of: $0) }, ids.count > limit)
  }

  /// Returns a batch of leases that have expired at lease clock `time`, for the leader to propose.
  /// - Parameter limit: the maximum number of leases and keys combined. The last lease may exceed
  ///   it.
  mutating func expiredLeases(at time: UInt64, limit: Int) -> [LeaseID] {
    rescheduleIfClockRewound(to: time)
    var (due, budget, visits) = ([LeaseID](), limit, 4 * limit)
    while budget > 0, visits > 0, let bucket = firstBucket, bucket * Self.bucketDuration <= time {
      var ids = (expiryBuckets.remove(bucket) ?? [])[...]
      defer { if !ids.isEmpty { expiryBuckets[bucket] = Array(ids) } }
      while budget > 0, visits > 0, let id = ids.popFirst() {
        visits -= 1
        guard let lease = leases[id] else { continue }
        guard lease.expiry <= time else {
          scheduleCheck(of: id, at: lease.expiry)
          continue
        }
        guard proposedExpiries[id] != time else { continue }
        due.append(LeaseID(id))
        budget -= 1
        visitKeys(of: LeaseID(id)) { _ in
          budget -= 1
          return budget > 0
        }
        proposedExpiries[id] = time
        // Check again later, in case the expiry proposal is lost.
        scheduleCheck(of: id, at: time + 400)
      }
    }
    return due
  }

  func hasDue(at time: UInt64) -> Bool {
    firstBucket.map { $0 * Self.bucketDuration <= time } ?? false
  }

  /// Reschedules expiry checks if the lease clock has moved backward. A partitioned leader keeps
  /// advancing its lease clock but cannot commit the values. If that node is elected again, its
  /// clock restarts from the last logged value. The leases that it proposed to expire in the
  /// meantime must then be checked again at their real expiry times.
  private mutating func rescheduleIfClockRewound(to time: UInt64) {
    defer { lastScanTime = time }
    guard time < lastScanTime else { return }
    var ids: [UInt64] = []
    proposedExpiries.visit { id, _ in
      ids.append(id)
      return true
    }
    proposedExpiries = ChunkedMap()
    for id in ids { if let lease = leases[id] { scheduleCheck(of: id, at: lease.expiry) } }
  }

  private mutating func put(_ lease: LeaseState, as id: UInt64) {
    leases[id] = lease
    quota.add(1, for: lease.owner)
    if lease.isImplicit { implicitCount += 1 }
    leaseHash &+= Self.hash(id, lease)
    scheduleCheck(of: id, at: lease.expiry)
  }

  /// The first bucket that starts at or after `time`.
  private static func bucket(of time: UInt64) -> UInt64 {
    (time + bucketDuration - 1) / bucketDuration
  }

  private mutating func scheduleCheck(of id: UInt64, at time: UInt64) {
    let bucket = Self.bucket(of: time)
    if expiryBuckets.update(bucket, { $0.append(id) }) == nil { expiryBuckets[bucket] = [id] }
  }

  private static func hash(_ id: UInt64, _ lease: LeaseState) -> UInt64 {
    var hash = StateHash(seed: 9)
    hash.combine(id)
    hash.combine(lease.encodedTTL)
    hash.combine(lease.expiry)
    if var owner = lease.owner { owner.withUTF8 { hash.combine(UnsafeRawBufferPointer($0)) } }
    return hash.value
  }

  // MARK: Keys

  mutating func attach(_ key: UnsafeRawBufferPointer, to lease: UInt64) {
    attachments[KeyAttachment(lease: lease, key: Array(key))] = ()
  }

  mutating func detach(_ key: UnsafeRawBufferPointer, from lease: UInt64) {
    attachments.remove(KeyAttachment(lease: lease, key: Array(key)))
  }

  /// The number of attached keys, including those removed by a range deletion. Counting stops
  /// beyond `limit`.
  func keyCount(of lease: LeaseID, limit: Int) -> Int {
    var count = 0
    visitKeys(of: lease) { _ in
      count += 1
      return count <= limit
    }
    return count
  }

  /// The first key attached to `lease` at or after `start`. The result may be a key that a range
  /// deletion has already removed. `StoreView.firstKey` skips such keys.
  func firstAttached(to lease: LeaseID, from start: [UInt8]) -> [UInt8]? {
    var first: [UInt8]?
    visitKeys(of: lease, from: start) { key in
      first = key
      return false
    }
    return first
  }

  private func visitKeys(
    of lease: LeaseID, from first: [UInt8] = [], _ body: ([UInt8]) -> Bool
  ) {
    attachments.visit(from: KeyAttachment(lease: lease.number, key: first)) { attachment, _ in
      attachment.lease == lease.number && body(attachment.key)
    }
  }
}

extension LeaseTable {
  static let name = SnapshotTableTag.leases
  static let version: UInt8 = 1

  /// The number of snapshot items: one for the lease clock, plus one per lease.
  var itemCount: Int { 1 + leases.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body { $0.write(clock) }
    leases.visit { id, lease in
      body {
        $0.write(id)
        $0.write(lease.encodedTTL)
        $0.write(lease.expiry)
        if let owner = lease.owner { $0.write(text: owner) }
      }
      return true
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let id = try reader.readUInt64()
    guard reader.remaining > 0 else {
      guard leases.isEmpty, id < 1 << 62 else { throw .inconsistent("the leases' clock") }
      clock = id
      return
    }
    let time = try reader.readUInt64()
    var lease = LeaseState(
      timeToLive: time & ~(1 << 63), expiry: try reader.readUInt64(), isImplicit: time >> 63 == 1)
    if reader.remaining > 0 { lease.owner = try reader.readText(limit: Limits.authNameBytes) }
    guard id > 0, leases[id] == nil, quota.total < quota.capacity,
      Limits.leaseTime.contains(lease.timeToLive), lease.expiry < 1 << 62
    else { throw .inconsistent("lease \(id) is invalid") }
    put(lease, as: id)
  }
}
