internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes

// In simulations with authentication, the first client acts as root and changes the other users'
// permissions under load. Every decision to allow or deny a request is checked against the
// reference model of the store.
extension SimulatedCluster {
  /// The client's identity, or nil if the run has no authentication.
  func caller(of client: Int) -> Caller? {
    guard parameters.hasUsers else { return nil }
    if clients[client].isProbe { return .cluster }
    return .user(client == 0 ? "root" : "u\(client % 3)", password: 0)
  }

  /// The identity that operators and watchers use.
  var trustedCaller: Caller? { parameters.hasUsers ? .cluster : nil }

  func nextAuthOperation() -> SimulatedClient.OperationKind? {
    guard parameters.hasUsers else { return nil }
    guard !oracle.responseChecker.hasUsers else {
      return clientRandom.chance(1, in: 2)
        ? .coordinate(Command(.auth([change()])), value: nil) : nil
    }
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    let others = ["u0", "u1", "u2"]
    let changes: [AuthChange] =
      [.addUser("root", password: record), .grant(role: "root", to: "root")]
      + others.map { .addUser($0, password: nil) }
      + ["all", "some"].map { .addRole($0) }
      + [.permit(role: "all", Permission(.readAndWrite, on: Self.allKeys))]
      + others.map { .grant(role: "all", to: $0) } + [.enable]
    return .coordinate(Command(.auth(changes)), value: nil)
  }

  private static let allKeys = KeyRange(start: [32], end: .unbounded)

  private func change() -> AuthChange {
    let user = "u\(clientRandom.below(3))"
    switch clientRandom.below(8) {
    case 0: return .revoke(role: "all", from: user)
    case 1, 2: return .grant(role: "all", to: user)
    case 3: return .grant(role: "some", to: user)
    case 4: return .forbid(role: "some", range())
    case _:
      let access = Permission.Access.allCases[Int(clientRandom.below(3))]
      return .permit(role: "some", Permission(access, on: range()))
    }
  }

  private func range() -> KeyRange {
    let key = { (text: String) in Array(text.utf8)[...] }
    let first = clientRandom.below(4)
    switch clientRandom.below(4) {
    case 0: return .prefix(key(["k", "l", "x", "y", "lock"][Int(clientRandom.below(5))]))
    case 1: return .key(key("x\(first)"))
    case 2: return KeyRange(start: key("x\(first)"), end: .before(key("x\(first + 2)")))
    case _: return KeyRange(start: key("k"), end: .before(key("m")))
    }
  }
}
