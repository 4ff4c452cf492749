import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import Determinism
@testable import KeyValueStore

@Suite("Auth tables with many users")
struct AuthScalingTests {
  private func store(users: Int) -> Store {
    var store = Store()
    store.raise(to: .newest)
    store.apply(.auth([.addRole("all"), .addRole("one")]))
    for user in (0..<users).map({ "u\($0)" }) {
      store.apply(.auth([.addUser(user, password: nil), .grant(role: "all", to: user)]))
    }
    store.apply(.auth([.grant(role: "one", to: "u1")]))
    return store
  }

  @Test("a change shares all but one chunk of users with older copies", arguments: [300, 3000])
  func sharing(users: Int) {
    func buffers(_ table: AuthTable) -> Set<Int> {
      Set(table.users.chunks.map { $0.withUnsafeBytes { Int(bitPattern: $0.baseAddress) } })
    }
    var store = store(users: users)
    let changes: [AuthChange] = [
      .permit(role: "all", Permission(.read, on: .all)), .forbid(role: "all", .all),
      .removeRole("one"), .setPassword("u2", nil), .removeUser("u3"),
    ]
    for change in changes {
      let copy = store.auth
      #expect(store.apply(.auth([change])).outcome == .authChanged)
      #expect(buffers(store.auth).subtracting(buffers(copy)).count <= 1)
      #expect(copy.work(of: [change]) <= Limits.authChangeWork + 1)
      #expect(copy.stateHash != store.authTableHash)
    }
  }

  @Test("a lookup by name shows what the caller's whole view shows")
  func lookup() {
    var table = store(users: 3).auth
    table.isEnabled = true
    for caller in [Caller.cluster, .user("u1", password: 0), .user("u2", password: 0)] {
      for (user, role) in [("u1", "one"), ("u2", "all"), ("missing", "missing")] {
        var expected = table.view(for: caller)
        expected.users.removeAll { $0.name != user }
        expected.roles.removeAll { $0.name != role }
        #expect(table.view(for: caller, user: user, role: role) == expected)
      }
    }
  }
}
