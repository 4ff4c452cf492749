import Testing

/// Scenarios that run over every protocol.
extension APIScenario {
  func keys() async throws {
    let key = prefix + "city"
    #expect(try await client.get(key) == nil)
    let first = try await client.put(key, "Zürich")
    let second = try await client.put(key, "Bern")
    #expect(second == first + 1)
    let latest = KeyEntry(key: key, value: "Bern", created: first, modified: second, version: 2)
    #expect(try await client.get(key) == latest)
    #expect(try await http.get(key) == latest)
    #expect(try await client.get(key, revision: first)?.value == "Zürich")
    try await expectRejection(v1: "future_revision", etcd: "is a future revision") {
      try await client.get(key, revision: second + 1000)
    }
    try await root.compact(second)
    try await expectRejection(v1: "compacted", etcd: "has been compacted") {
      try await client.get(key, revision: first)
    }
    #expect(try await client.delete(key) == 1)
    #expect(try await client.get(key) == nil)
  }

  func ranges() async throws {
    for key in ["b", "c", "a"] { try await client.put(prefix + key, key) }
    let outside = prefix.dropLast() + "0"
    try await client.put(String(outside), "outside")
    let page = try await client.list(prefix, limit: 2, descending: false)
    #expect(page.entries.map(\.key) == [prefix + "a", prefix + "b"])
    #expect(page.total == 3 && page.hasMore)
    let all = try await client.list(prefix, limit: 9, descending: true)
    #expect(all.entries.map(\.value) == ["c", "b", "a"] && !all.hasMore)
    #expect(try await client.delete(prefix: prefix) == 3)
    #expect(try await client.list(prefix, limit: 9, descending: false).total == 0)
    #expect(try await client.get(String(outside))?.value == "outside")
  }

  func transactions() async throws {
    let keys = [prefix + "a", prefix + "b"]
    let first = try await client.put(keys[0], "old")
    #expect(try await client.swap(keys, at: first, to: "new") == .written(revision: first + 1))
    let current = KeyEntry(
      key: keys[0], value: "new", created: first, modified: first + 1, version: 2)
    #expect(try await client.swap(keys, at: first, to: "late") == .conflict(current))
    let other = KeyEntry(key: keys[1], value: "new", created: first + 1, modified: first + 1)
    #expect(try await client.get(keys[1]) == other)
    try await expectRejection(v1: "bad_request", etcd: "duplicate key given in txn request") {
      try await client.swap([keys[0], keys[0]], at: first + 1, to: "twice")
    }
  }

  func watches() async throws {
    let (a, b) = (prefix + "a", prefix + "b")
    let first = try await client.put(a, "1")
    let live = try await client.watch(prefix, from: 0)
    defer { live.exchange.close() }
    _ = try await client.swap([a, b], at: first, to: "2")
    try await client.put("app/unwatched", "")
    _ = try await client.delete(a)
    let events = [
      "put \(a)=2@\(first + 1)", "put \(b)=2@\(first + 1)", "delete \(a)=@\(first + 3)",
    ]
    #expect(try await live.take(3) == events)
    let replay = try await client.watch(prefix, from: first)
    defer { replay.exchange.close() }
    #expect(try await replay.take(4) == ["put \(a)=1@\(first)"] + events)
  }

  func leases() async throws {
    let (key, lease) = (prefix + "a", try await client.grant(ttl: 60))
    try await client.put(key, "1", lease: lease)
    #expect(try await client.get(key)?.lease == lease)
    #expect(try await client.renew(lease) == 60)
    #expect(try await client.inspect(lease, withKeys: true) == LeaseInfo(ttl: 60, keys: [key]))
    #expect(try await client.inspect(lease, withKeys: false) == LeaseInfo(ttl: 60, keys: []))
    #expect(try await root.leases().contains(lease))
    try await client.revoke(lease)
    #expect(try await client.get(key) == nil)
    #expect(try await client.renew(lease) == 0)
    #expect(try await client.inspect(lease, withKeys: true) == nil)
    try await expectRejection(v1: "lease_not_found", etcd: "requested lease not found") {
      try await client.put(key, "2", lease: lease)
    }
  }

  func locks() async throws {
    let lock = cluster.uniqueLock()
    let first = try await client.lock(lock)
    let abandoned = try await enqueue(at: lock, as: 2) { try await client.lock(lock) }
    defer { abandoned.cancel() }
    let waiter = try await enqueue(at: lock, as: 3) { try await client.lock(lock) }
    defer { waiter.cancel() }
    abandoned.cancel()
    try await eventually("the waiter leaves") { try await client.queueLength(lock) == 2 }
    let queue = try await http.call("GET", "/v1/locks/\(lock)")
    #expect(queue.holders.list.map(\.token.int) == [first.token])
    try await client.unlock(first)
    let second = try await waiter.value
    #expect(second.name == lock && second.token > first.token)
    #expect(queue.waiting.list.map(\.lease.int) == [second.lease])
    try await client.revoke(second.lease)
    #expect(try await client.queueLength(lock) == 0)
  }

  func elections() async throws {
    let election = cluster.uniqueLock()
    #expect(try await client.leader(election) == nil)
    let first = try await client.campaign(election, "a")
    let leaders = try await client.observe(election)
    defer { leaders.exchange.close() }
    #expect(try await leaders.next() == "a")
    let abandoned = try await enqueue(at: election, as: 2) {
      try await client.campaign(election, "never")
    }
    abandoned.cancel()
    try await eventually("the candidate leaves") { try await client.queueLength(election) == 1 }
    let rival = try await enqueue(at: election, as: 2) { try await client.campaign(election, "b") }
    defer { rival.cancel() }
    try await client.proclaim("a2", as: first)
    #expect(try await leaders.next() == "a2")
    #expect(try await client.leader(election) == "a2")
    try await client.resign(first)
    let second = try await rival.value
    #expect(second.name == election && second.token > first.token)
    #expect(try await leaders.next() == "b")
    try await expectRejection(v1: "lock_lost", etcd: "election: not leader") {
      try await client.proclaim("deposed", as: first)
    }
    try await client.resign(second)
    #expect(try await client.leader(election) == nil)
  }

  /// Starts a waiter, and returns once the lock's queue has `length` entries.
  private func enqueue(
    at lock: String, as length: Int, _ acquire: @escaping @Sendable () async throws -> LockHandle
  ) async throws -> Task<LockHandle, any Error> {
    let task = Task(operation: acquire)
    try await eventually("a queue of \(length)") { try await client.queueLength(lock) == length }
    return task
  }

  func permissions() async throws {
    let (readable, writable, secret) = ("readonly/\(name)", "writeonly/\(name)", "secret/\(name)")
    let lease = try await root.grant(ttl: 60)
    try await root.put(secret, "1", lease: lease)
    try await root.put(readable, "1")
    try await client.put(writable, "1")
    #expect(try await client.get(readable)?.value == "1")
    try await client.watch("readonly/", from: 0).exchange.close()
    try await expectDenial { try await client.put(readable, "2") }
    try await expectDenial { try await client.delete(readable) }
    try await expectDenial { try await client.get(writable) }
    try await expectDenial { try await client.list("secret/", limit: 1, descending: false) }
    try await expectDenial { try await client.swap([prefix, readable], at: 1, to: "2") }
    try await expectDenial { try await client.watch("secret/", from: 0) }
    try await expectDenial { try await client.leader("secret") }
    try await expectDenial { try await client.lock("secret") }
    try await expectDenial { try await client.compact(1) }
    #expect(try await client.inspect(lease, withKeys: false) == LeaseInfo(ttl: 60, keys: []))
    try await expectDenial { try await client.inspect(lease, withKeys: true) }
    try await expectDenial { try await client.revoke(lease) }
    #expect(try await client.delete(writable) == 1)
    try await expectRejection(v1: "unauthenticated", etcd: "user name is empty") {
      try await adapter(V1Client(node: node)).get(readable)
    }
    try await expectRejection(v1: "unauthenticated", etcd: "invalid auth token") {
      try await adapter(V1Client(node: node, token: "invalid")).get(readable)
    }
  }
}
