import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

extension Store {
  /// Fills a table to its limit with maximum-size items. If the table is unbounded, or its limit is
  /// too high for a unit test, adds a few thousand.
  mutating func fill(_ table: SnapshotTableTag) {
    switch table {
    case .sessions: repeatUntilRejected { _ in Command(.session(.open(timeToLive: .max))) }
    case .addresses:
      let claim = VIPClaim(node: NodeID(1), tier: .fence, releaseDelay: .seconds(60)).encoded()
      for term in 1...UInt64(Limits.claims + 1) {
        let position = LogPosition(term: Term(term), index: appliedIndex.next)
        _ = apply(
          Entry(position: position, logTime: appliedTime, payload: .termStart(claim: claim[...])))
      }
      #expect(addresses.entries.count == Limits.claims)
    case .deletions:
      tombstoneLimit = 0
      for _ in 0..<2000 {
        put("k", "")
        delete(.all)
      }
      #expect(contents.deletions.itemCount == 2000)
    case .legacyCompaction:
      self = Store()
      put("k", "")
      apply(.compact(revision))
      raise(to: .newest)
      #expect(contents.legacyCompaction?.revision == revision)
    case .leases: for _ in 0..<5000 { apply(.lease(.grant(id: nil, timeToLive: .max))) }
    case .operations:
      put("k", String(repeating: "v", count: 3950))
      let read = Transaction(compare: [], success: [.range(RangeQuery(range: .all))], failure: [])
      repeatUntilRejected { number in
        let name = bytes("\(number)/") + Bytes(repeating: 0, count: 1000)
        return Command(.transaction(read), key: IdempotencyKey(name: name, fingerprint: 1))
      }
    case .moments:
      for second in 1...5000 as ClosedRange<UInt64> {
        apply(.put(Put(key: [1], value: [])), time: second * 1000)
      }
    case .quotas:
      // Only the last is long, because each change rehashes the whole table.
      for number in 0...Limits.quotas {
        let padding = Bytes(repeating: 1, count: number < Limits.quotas - 1 ? 0 : 4000)
        apply(.quota(Quota(prefix: bytes("\(number)") + padding, size: .max, keys: .max)))
      }
      #expect(quotas.count == Limits.quotas)
    case .authors: fillAuthors()
    case .auth: fillPermissions()
    case .services:
      for number in 0...UInt8.max { apply(.service(.define(Self.plainService(number)))) }
      for node in 0...UInt64(Limits.drainedNodes) { apply(.service(.drain(NodeID(node), true))) }
      #expect(services.entries.count == Limits.services)
    }
  }

  /// Returns a small definition for all but the last address, because each change rehashes the
  /// whole table.
  private static func plainService(_ number: UInt8) -> ServiceAddress {
    let large = MaxSizeCommandGenerator.service(number)
    return number == .max ? large : ServiceAddress(large.address, name: "s", policy: .pool)
  }

  private mutating func fillAuthors() {
    for number in 0..<3000 {
      put("k", "")
      let (name, written) = (MaxSizeCommandGenerator.name("\(number)"), revision)
      contents.authors.record(name, at: written)
    }
  }

  private mutating func fillPermissions() {
    let (name, password) = (MaxSizeCommandGenerator.name, MaxSizeCommandGenerator.password)
    let first = name("0")
    let groups: [(limit: Int, change: (Int) -> AuthChange)] = [
      (Limits.roles, { .addRole(name("\($0)")) }),
      (Limits.permissionsPerRole, { .permit(role: first, Permission(.read, on: Self.range($0))) }),
      (Limits.users, { .addUser(name("\($0)"), password: password) }),
      (Limits.rolesPerUser, { .grant(role: name("\($0)"), to: first) }),
    ]
    for (limit, change) in groups {
      for start in stride(from: 0, to: limit, by: 1000) {
        let changes = (start..<min(limit, start + 1000)).map(change)
        #expect(apply(.auth(changes)).outcome == .authChanged)
      }
      #expect(apply(.auth([change(limit - 1), change(limit)])).outcome != .authChanged)
    }
  }

  private static func range(_ number: Int) -> KeyRange {
    .prefix(bytes("\(1000 + number)") + Bytes(repeating: 1, count: SizeLimits.keyBytes - 4))
  }

  private mutating func repeatUntilRejected(_ command: (Int) -> Command) {
    for number in 0..<100_000 {
      guard case .refused(let rejection) = apply(next: command(number).encoded()).outcome else {
        continue
      }
      return #expect(rejection.isTemporary && number > 0)
    }
    Issue.record("the table took 100,000 items")
  }
}
