import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Random changes to users and roles")
struct AuthChangeSequenceTests {
  private static let changes: [AuthChange] = {
    var random = SeededRandom(seed: 1)
    func below(_ bound: UInt64) -> UInt8 { UInt8(random.next() % bound) }
    return (0..<1500).map { _ in
      let (user, role, start) = ("u\(below(3))", "r\(below(2))", below(8))
      let ends: [KeyRange.End] = [
        .single, .before([start, 0]), .before([start + 1]), .before([start + 2]), .unbounded,
      ]
      let range = KeyRange(start: [start], end: ends[Int(below(start > 5 ? 5 : 4))])
      let access = Permission.Access.allCases[Int(below(3))]
      return switch below(60) {
      case 0: .removeRole(role)
      case 1: .removeUser(user)
      case 2..<6: .addRole(role)
      case 6..<9: .addUser(user, password: nil)
      case 9..<13: .grant(role: role, to: user)
      case 13..<15: .revoke(role: role, from: user)
      case 15..<35: .permit(role: role, Permission(access, on: range))
      default: .forbid(role: role, range)
      }
    }
  }()

  @Test("level 4 keeps its released hashes, and level 5 gives the same results and token versions")
  func levels() throws {
    var (old, new, hashes) = (Store(), Store(), UInt64(0))
    old.raise(to: FeatureLevel(4))
    new.raise(to: FeatureLevel(4))
    for (step, change) in Self.changes.enumerated() {
      if step == 333 {
        old.idle(1)
        new.raise(to: .newest)
      }
      #expect(old.apply(.auth([change])) == new.apply(.auth([change])))
      let versions = [old, new].map { $0.auth.user(named: "u0").map($0.auth.permissionsVersion) }
      #expect(versions[0] == versions[1])
      hashes &+= old.stateHash
      if step % 50 == 0 { (old, new) = (try old.restored(), try new.restored()) }
    }
    #expect(hashes == 11_066_446_211_868_334_748)
  }

  @Test("a role's merged ranges cover exactly the keys of its permissions")
  func ranges() {
    var store = Store()
    store.raise(to: .newest)
    let keys = (0...UInt8(9)).flatMap { [Bytes([$0]), Bytes([$0, 0])] }
    for change in Self.changes {
      store.apply(.auth([change]))
      guard let role = store.auth.roles["r0"] else { continue }
      for key in keys {
        let granted = role.permissions.filter { $0.range.contains(key) }.map(\.access)
        #expect([role.read].cover(.key(key)) == granted.contains { $0.reads })
        #expect([role.write].cover(.key(key)) == granted.contains { $0.writes })
      }
    }
  }
}
