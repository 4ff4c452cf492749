internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The leases, and which keys hang on them.
///
/// They have a clock of their own, which stands in the state: the leader counts it on by its
/// monotonic clock, and says in the log how far it has come (`LeaseOperation.pass`). The next
/// leader goes on from there, so what is left of a lease survives a change of leaders, and no date
/// on any machine ends one. The clock never runs ahead of time itself; that makes a lease live its
/// whole time at least.
struct LeaseTable: StateTable {
  struct Lease: Sendable {
    /// Milliseconds.
    let timeToLive: UInt64
    /// By the leases' clock.
    var end: UInt64
    /// Whose quota it counts against; anybody who knows its ID may use it.
    var owner: String?
    /// It was made for one put with a time to live, and ends with its last key.
    var isImplicit = false
    /// Orders the leases that end at the same reading of the clock. No part of the state: 0 in a
    /// snapshot.
    var renewal: UInt64 = 0

    /// The time to live, with `isImplicit` in its highest bit.
    var storedTime: UInt64 { timeToLive | (isImplicit ? 1 << 63 : 0) }
  }

  /// A key that a lease takes along.
  private struct Attachment: Comparable, Sendable {
    let lease: UInt64
    /// A copy: the bytes that a key came in belong to a whole entry of the log.
    let key: [UInt8]

    static func < (a: Attachment, b: Attachment) -> Bool {
      a.lease != b.lease ? a.lease < b.lease : a.key.lexicographicallyPrecedes(b.key)
    }
  }

  private(set) var leases = ChunkedMap<UInt64, Lease>()
  /// Every key that has a lease, also one that nobody granted: the first level took any.
  private var attachments = ChunkedMap<Attachment, Void>()
  /// How far the leases' time has come, in milliseconds.
  private(set) var clock: UInt64 = 0
  /// Leases by the part of their time in which they may end. One that was renewed meanwhile moves
  /// on when its turn comes. No part of the state: it says where to look.
  private var slots = ChunkedMap<UInt64, [UInt64]>()
  private static let slotTime: UInt64 = 50
  /// Those that this node, when it led, said to be over, and that are still there, and at which
  /// time; and the latest of these times.
  private var called = ChunkedMap<UInt64, UInt64>()
  private var calledAt: UInt64 = 0
  private(set) var implicitCount = 0
  private var renewals: UInt64 = 0
  private var quota = Quota(limit: Limits.leases)
  /// Sum of the leases' hashes.
  private var leaseHash: UInt64 = 0

  var stateHash: UInt64 {
    var hash = StateHash(seed: 8)
    hash.combine(leaseHash)
    hash.combine(clock)
    return hash.value
  }

  // MARK: Leases

  /// - Parameter fresh: its number when none is wanted.
  mutating func grant(
    _ wanted: LeaseID?, timeToLive: UInt64, fresh: UInt64, for user: String?, isImplicit: Bool,
    at level: Level
  ) -> CommandResult.Outcome {
    guard quota.admits(1, for: user, at: level) else {
      return .refused(.tooManyLeases(limit: UInt64(Limits.leases)))
    }
    if let wanted, leases[wanted.number] != nil { return .refused(.leaseExists(wanted)) }
    // A client may have taken that number beforehand.
    var id = wanted?.number ?? fresh
    while leases[id] != nil { id += 1 }
    let bounded = min(max(timeToLive, Limits.leaseTime.lowerBound), Limits.leaseTime.upperBound)
    let owner = level >= Quota.perUser ? user : nil
    renewals += 1
    let lease = Lease(
      timeToLive: bounded, end: end(after: bounded), owner: owner, isImplicit: isImplicit,
      renewal: renewals)
    put(lease, as: id)
    return .lease(LeaseView(id: LeaseID(id), timeToLive: bounded, left: bounded))
  }

  /// - Returns: its whole time, which begins anew; 0 when it is gone.
  mutating func renew(_ lease: LeaseID) -> UInt64 {
    renewals += 1
    let (id, clock, renewal) = (lease.number, clock, renewals)
    let change = leases.update(id) { lease in
      let old = Self.hash(id, lease)
      lease.end = Self.end(after: lease.timeToLive, clock)
      lease.renewal = renewal
      return (lease.timeToLive, Self.hash(id, lease) &- old)
    }
    guard let (timeToLive, difference) = change else { return 0 }
    leaseHash &+= difference
    return timeToLive
  }

  /// The leader's clock may be ahead of what it said last by as much as `Limits.clockSlack`.
  private static func end(after timeToLive: UInt64, _ clock: UInt64) -> UInt64 {
    clock + Limits.clockSlack + timeToLive
  }

  private func end(after timeToLive: UInt64) -> UInt64 { Self.end(after: timeToLive, clock) }

  /// Every node comes by here, so what is over and gone leaves `slots` everywhere.
  mutating func pass(to time: UInt64) {
    clock = max(clock, time)
    var room = Limits.endedAtOnce
    while room > 0, let slot = firstSlot, (slot + 20) * Self.slotTime <= clock {
      var ids = slots.remove(slot) ?? []
      while room > 0, let id = ids.popLast() {
        room -= 1
        if let lease = leases[id] { look(at: id, when: max(lease.end, clock)) }
      }
      if !ids.isEmpty { slots[slot] = ids }
    }
  }

  private var firstSlot: UInt64? {
    var first: UInt64?
    slots.visit { slot, _ in
      first = slot
      return false
    }
    return first
  }

  /// Ends a lease.
  /// - Returns: false when there is no such lease.
  mutating func end(_ lease: LeaseID) -> Bool {
    guard let old = leases.remove(lease.number) else { return false }
    leaseHash &-= Self.hash(lease.number, old)
    quota.add(-1, for: old.owner)
    called.remove(lease.number)
    if old.isImplicit { implicitCount -= 1 }
    // Otherwise short-lived leases with a long time to live would pile up in `slots`.
    let slot = Self.slot(of: old.end)
    let isEmpty = slots.update(slot) { ids in
      if ids.count <= Limits.slotSearchedAtOnce { ids.removeAll { $0 == lease.number } }
      return ids.isEmpty
    }
    if isEmpty == true { slots.remove(slot) }
    return true
  }

  func isOver(_ lease: LeaseID) -> Bool {
    leases[lease.number].map { $0.end <= clock } ?? false
  }

  func view(of lease: LeaseID, keys: [Bytes] = []) -> LeaseView? {
    leases[lease.number].map {
      LeaseView(
        id: lease, timeToLive: $0.timeToLive,
        left: $0.end > clock ? min($0.end - clock, $0.timeToLive) : 0, keys: keys)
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

  /// Leases that are over when the clock has come to `time`, some at a time: for the leader.
  /// - Parameter limit: of leases and their keys together; the last lease may exceed it.
  mutating func due(at time: UInt64, limit: Int) -> [LeaseID] {
    callAgain(before: time)
    var (due, room, visits) = ([LeaseID](), limit, 4 * limit)
    while room > 0, visits > 0, let slot = firstSlot, slot * Self.slotTime <= time {
      var ids = (slots.remove(slot) ?? [])[...]
      defer { if !ids.isEmpty { slots[slot] = Array(ids) } }
      while room > 0, visits > 0, let id = ids.popFirst() {
        visits -= 1
        guard let lease = leases[id] else { continue }
        guard lease.end <= time else {
          look(at: id, when: lease.end)
          continue
        }
        guard called[id] != time else { continue }
        due.append(LeaseID(id))
        room -= 1
        visitKeys(of: LeaseID(id)) { _ in
          room -= 1
          return room > 0
        }
        called[id] = time
        // Looked at again, should the expiry get lost.
        look(at: id, when: time + 400)
      }
    }
    return due
  }

  func hasDue(at time: UInt64) -> Bool { firstSlot.map { $0 * Self.slotTime <= time } ?? false }

  /// A leader that was cut off counted on, and nobody heard of it: when it leads again the clock
  /// stands where the log says, and what it had said to be over is over by that clock first.
  private mutating func callAgain(before time: UInt64) {
    defer { calledAt = time }
    guard time < calledAt else { return }
    var ids: [UInt64] = []
    called.visit { id, _ in
      ids.append(id)
      return true
    }
    called = ChunkedMap()
    for id in ids { if let lease = leases[id] { look(at: id, when: lease.end) } }
  }

  private mutating func put(_ lease: Lease, as id: UInt64) {
    leases[id] = lease
    quota.add(1, for: lease.owner)
    if lease.isImplicit { implicitCount += 1 }
    leaseHash &+= Self.hash(id, lease)
    look(at: id, when: lease.end)
  }

  /// The first slot that begins no earlier.
  private static func slot(of time: UInt64) -> UInt64 { (time + slotTime - 1) / slotTime }

  private mutating func look(at id: UInt64, when time: UInt64) {
    let slot = Self.slot(of: time)
    if slots.update(slot, { $0.append(id) }) == nil { slots[slot] = [id] }
  }

  private static func hash(_ id: UInt64, _ lease: Lease) -> UInt64 {
    var hash = StateHash(seed: 9)
    hash.combine(id)
    hash.combine(lease.storedTime)
    hash.combine(lease.end)
    if var owner = lease.owner { owner.withUTF8 { hash.combine(UnsafeRawBufferPointer($0)) } }
    return hash.value
  }

  // MARK: Keys

  mutating func attach(_ key: UnsafeRawBufferPointer, to lease: UInt64) {
    attachments[Attachment(lease: lease, key: Array(key))] = ()
  }

  mutating func detach(_ key: UnsafeRawBufferPointer, from lease: UInt64) {
    attachments.remove(Attachment(lease: lease, key: Array(key)))
  }

  /// Includes keys that a range deletion has taken. Counting stops beyond `limit`.
  func keyCount(of lease: LeaseID, limit: Int) -> Int {
    var count = 0
    visitKeys(of: lease) { _ in
      count += 1
      return count <= limit
    }
    return count
  }

  /// It may be gone: see `StoreView.firstKey`.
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
    attachments.visit(from: Attachment(lease: lease.number, key: first)) { attachment, _ in
      attachment.lease == lease.number && body(attachment.key)
    }
  }
}

extension LeaseTable {
  static let name = TableName.leases
  static let version: UInt8 = 1

  /// The clock, and the leases.
  var itemCount: Int { 1 + leases.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body { $0.write(clock) }
    leases.visit { id, lease in
      body {
        $0.write(id)
        $0.write(lease.storedTime)
        $0.write(lease.end)
        if let owner = lease.owner { $0.write(text: owner) }
      }
      return true
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(DecodingFault) {
    let id = try reader.readUInt64()
    guard reader.remaining > 0 else {
      guard leases.isEmpty, id < 1 << 62 else { throw .inconsistent("the leases' clock") }
      clock = id
      return
    }
    let time = try reader.readUInt64()
    var lease = Lease(
      timeToLive: time & ~(1 << 63), end: try reader.readUInt64(), isImplicit: time >> 63 == 1)
    if reader.remaining > 0 { lease.owner = try reader.readText(limit: Limits.rightsNameBytes) }
    guard id > 0, leases[id] == nil, quota.total < quota.capacity,
      Limits.leaseTime.contains(lease.timeToLive), lease.end < 1 << 62
    else { throw .inconsistent("lease \(id) is invalid") }
    put(lease, as: id)
  }
}
