import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Idempotency keys and quotas of each user")
struct UserIsolationTests {
  private let name = bytes("order-17")
  private let all = [Permission(.readAndWrite, on: .all)]

  private func add(by user: String?, in store: inout Store) -> CommandResult.Outcome {
    let operation = Command.Operation.add(Increment(key: bytes("n"), amount: 1))
    return PermissionsTests.outcome(
      operation, by: user, in: &store, key: IdempotencyKey(name: name, of: operation))
  }

  @Test("one user's idempotency key neither blocks nor shows another's, also after a snapshot")
  func separate() throws {
    var store = PermissionsTests.storeWithAuth(all)
    #expect(add(by: "ann", in: &store) == .added(1))
    #expect(store.fate(of: name, sentAgo: 0, for: .user("root", password: 0)) == .unknown)
    #expect(add(by: "root", in: &store) == .added(2))
    store = try store.restored()
    #expect(add(by: "ann", in: &store) == .added(1) && add(by: "root", in: &store) == .added(2))
  }

  @Test("settling an idempotency key does not stop another user's write")
  func settled() {
    var store = PermissionsTests.storeWithAuth(all)
    _ = PermissionsTests.outcome(.settle(name, sentAgo: 0), by: "ann", in: &store)
    #expect(add(by: "root", in: &store) == .added(1))
    #expect(add(by: "ann", in: &store) == .refused(.settled))
  }

  @Test("a retry is recognized after an upgrade, and after authentication is switched")
  func carriedOver() {
    var store = PermissionsTests.storeWithAuth(all, level: FeatureLevel(3))
    #expect(add(by: "ann", in: &store) == .added(1))
    store.raise(to: FeatureLevel(4))
    #expect(add(by: "ann", in: &store) == .added(1))
    _ = PermissionsTests.outcome(.auth([.disable]), by: "root", in: &store)
    #expect(add(by: nil, in: &store) == .added(1))
  }

  @Test("a user who has reached the limit leaves room for others from level 4", arguments: [3, 4])
  func quota(number: UInt8) {
    var quota = UserQuota(limit: 100)
    let taken = ["ann", "bob", "eve"].map { user in
      (0..<200).count { _ in
        guard quota.admits(1, for: user, at: FeatureLevel(number)) else { return false }
        quota.add(1, for: user)
        return true
      }
    }
    #expect(taken == (number == 3 ? [100, 0, 0] : [100, 50, 25]))
    quota.add(-100, for: "ann")
    #expect(quota.admits(1, for: "eve", at: FeatureLevel(number)))
  }

  @Test("from level 4 a lease has an owner, and a put with a TTL names its ID", arguments: [3, 4])
  func leases(number: UInt8) throws {
    var store = PermissionsTests.storeWithAuth(all, level: FeatureLevel(number))
    let put = Put(key: bytes("k"), value: [], lease: LeaseID(4711))
    _ = PermissionsTests.outcome(.putFor(put, timeToLive: 5000), by: "ann", in: &store)
    let restored = try store.restored()
    let lease = try #require(try restored.get("k")?.lease)
    #expect((lease == put.lease) == (number == 4))
    #expect(restored.contents.leases.leases[lease.number]?.owner == (number == 4 ? "ann" : nil))
  }
}
