import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import NIOEmbedded
import Testing

@testable import EtcdAPI

@Suite("A delayed call is authorized against the state that it reads")
struct RevocationTests {
  enum Revocation: CaseIterable {
    case none, deletedUser, revokedRole, newPassword
  }

  enum ReadMethod: CaseIterable {
    case range, rangeStream, readingTransaction, writingTransaction, leases, hashKV, snapshot
  }

  /// Keeps a call waiting for memory, and authenticates every credential as the user `ann`.
  private final class SlowClient: RPCResponseSink, Authenticator {
    let port = SingleNodePort()
    let server: EtcdServer
    var waiting: (() -> Void)?
    var isAdmitted = false
    var messages = 0
    var status: GRPCStatus?

    init(role: String) {
      server = EtcdServer(on: EmbeddedEventLoop(), port: port)
      // Together these values exceed the size limit of a transaction result.
      let large = value("v", size: 900_000)
      for key in 1...6 { port.apply(.put(Put(key: bytes("k\(key)"), value: large))) }
      port.apply(
        .auth([
          .addUser("root", password: Self.record), .grant(role: "root", to: "root"),
          .addUser("ann", password: Self.record), .addRole("app"), .grant(role: role, to: "ann"),
          .permit(role: "app", Permission(.readAndWrite, on: .all)), .enable,
        ]))
      server.services.authenticator = self
      server.services.requiresAuthentication = true
    }

    static let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])

    func revoke(_ revocation: Revocation, role: String) {
      switch revocation {
      case .none:
        port.apply(.auth([.addRole("unrelated"), .grant(role: "unrelated", to: "ann")]))
      case .deletedUser: port.apply(.auth([.removeUser("ann")]))
      case .revokedRole: port.apply(.auth([.revoke(role: role, from: "ann")]))
      case .newPassword: port.apply(.auth([.setPassword("ann", Self.record)]))
      }
    }

    func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
      if isAdmitted { body() } else { waiting = body }
    }

    func send(_ message: [UInt8], onSent taken: (() -> Void)?) {
      messages += 1
      taken?()
    }

    func send(_ message: ProtobufWriter, onSent taken: (() -> Void)?) {
      send([UInt8](), onSent: taken)
    }
    func end(_ status: GRPCStatus) { self.status = status }
    func abort() {}

    var generation: UInt64 { port.store.authHash }

    func identify(
      _ credential: Credential, isStillNeeded isWanted: @escaping () -> Bool,
      _ completion: @escaping Completion<Caller>
    ) { completion(.success(.user("ann", password: password(of: "ann")?.number ?? 0))) }

    func logIn(
      _ user: String, password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
      _ completion: @escaping Completion<AccessToken>
    ) { Issue.record("no test logs in") }

    func hash(
      _ password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
      _ completion: @escaping Completion<PasswordRecord>
    ) { completion(.success(Self.record)) }

    func isRoot(_ caller: Caller) -> Bool { port.store.auth.isRoot(caller) }
    func hasUser(_ name: String) -> Bool { port.store.auth.user(named: name) != nil }
    func claimedUser(in credential: Credential) -> String? { "ann" }

    func password(of user: String) -> (record: PasswordRecord, number: UInt64)? {
      port.store.auth.user(named: user).map { (Self.record, $0.passwordVersion) }
    }
  }

  private func request(_ read: ReadMethod) -> (method: String, message: [UInt8]) {
    // A sort by value always runs off the event loop, so it must first reserve memory.
    var range = ProtobufWriter()
    range.write(1, "k")
    range.write(2, "l")
    range.write(6, Int64(RangeRequest.SortTarget.value.rawValue))
    var transaction = ProtobufWriter()
    transaction.write(2) { $0.write(1, range.bytes[...]) }
    if read == .writingTransaction { transaction.write(2) { $0.write(2) { $0.write(1, "z") } } }
    return switch read {
    case .range: ("KV/Range", range.bytes)
    case .rangeStream: ("KV/RangeStream", range.bytes)
    case .readingTransaction, .writingTransaction: ("KV/Txn", transaction.bytes)
    case .leases: ("Lease/LeaseLeases", [])
    case .hashKV: ("Maintenance/HashKV", [])
    case .snapshot: ("Maintenance/Snapshot", [])
    }
  }

  @Test("after a wait for memory", arguments: ReadMethod.allCases, Revocation.allCases)
  func waitForMemory(read: ReadMethod, revocation: Revocation) throws {
    let role = [.hashKV, .snapshot].contains(read) ? "root" : "app"
    let client = SlowClient(role: role)
    let (method, message) = request(read)
    let call = try client.server.open(
      "/etcdserverpb." + method, timeout: nil, .token([]), to: client)
    call.receive(message[...])
    call.inputEnded()
    let resume = try #require(client.waiting)
    client.revoke(revocation, role: role)
    client.isAdmitted = true
    resume()
    guard revocation != .none else {
      #expect(client.status == .ok && client.messages > 0)
      return
    }
    let denial: GRPCStatus = revocation == .revokedRole ? .forbidden : .badToken
    let written = GRPCStatus.applied(at: client.port.store.revision, succeeded: true, but: denial)
    #expect(client.status == (read == .writingTransaction ? written : denial))
    #expect(client.messages == 0)
  }

  @Test("when its message comes long after its headers", arguments: Revocation.allCases)
  func lateMessage(revocation: Revocation) throws {
    let client = SlowClient(role: "root")
    let call = try client.server.open(
      "/etcdserverpb.Maintenance/Hash", timeout: nil, .token([]), to: client)
    client.revoke(revocation, role: "root")
    call.receive([])
    call.inputEnded()
    let denial: GRPCStatus = revocation == .revokedRole ? .forbidden : .badToken
    #expect(client.status == (revocation == .none ? .ok : denial))
  }
}
