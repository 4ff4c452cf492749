import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import LoopEnvironment
import NIOCore
import NIOEmbedded
import Synchronization
import Testing

@testable import HTTPAPI

/// Accepts any token as the name of a user.
final class NamedTokens: Authenticator {
  let generation: UInt64 = 0

  func identify(
    _ credential: Credential, isStillNeeded: () -> Bool, _ completion: Completion<Caller>
  ) {
    completion(.success(.user(claimedUser(in: credential) ?? "", password: 0)))
  }
  func logIn(
    _: String, password: Bytes, isStillNeeded: () -> Bool, _ completion: Completion<AccessToken>
  ) {
    completion(.success(AccessToken(text: "ann", expiry: 0)))
  }
  func hash(_: Bytes, isStillNeeded: () -> Bool, _: Completion<PasswordRecord>) {}
  func isRoot(_ caller: Caller) -> Bool { caller.name == "root" }
  func hasUser(_: String) -> Bool { true }
  func claimedUser(in credential: Credential) -> String? {
    if case .token(let name) = credential { String(decoding: name, as: UTF8.self) } else { nil }
  }
}

@Suite("One user cannot take a budget from the others")
struct FairnessTests {
  private let noisy = "Authorization: Bearer noisy"
  private let ann = "Authorization: Bearer ann"

  private func connect(_ change: (inout HTTPAPI.Limits) -> Void) throws -> EmbeddedHTTPConnection {
    var limits = HTTPAPI.Limits()
    change(&limits)
    let http = try EmbeddedHTTPConnection(FakeNode(), limits)
    http.server.services.authenticator = NamedTokens()
    http.server.services.requiresAuthentication = true
    return http
  }

  @Test("at the limit on requests, other users and the heavy user's renewals are served")
  func requests() throws {
    let http = try connect { $0.inFlight = 64 }
    for _ in 0..<64 { try http.request("GET", "/v1/kv/a", noisy) }
    let others = try (0..<3).map { _ in try http.openAnother() }
    try others[0].request("GET", "/v1/kv/a", noisy)
    #expect(try others[0].response().status == 429)
    try others[1].request("GET", "/v1/kv/a", ann)
    try others[2].request("POST", "/v1/leases/7/renew", noisy)
    #expect(http.node.pendingCalls.count == 66)
    let accounts = http.server.group.accounts
    #expect(accounts.usage.first.map { ($0.id, $0.rejections) == (.user("noisy"), 1) } == true)
    #expect(accounts.takeDeniedResources() == [.requests])
  }

  @Test("stalled uploads take nothing without a login, and only their user's share with one")
  func uploads() throws {
    let http = try connect { $0.inFlightBytes = 1 << 20 }
    func stall(_ header: String) throws -> EmbeddedHTTPConnection {
      let upload = try http.openAnother()
      try upload.send(
        "PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\n\(header)\r\nContent-Length: 600000\r\n\r\n")
      try upload.send([UInt8](repeating: 0, count: 1 << 19))
      return upload
    }
    #expect(try stall("X-Nobody: 1").response().status == 401)
    #expect(http.server.metrics.bufferedBytes == 0)
    let uploads = try (0..<3).map { _ in try stall(noisy) }
    #expect(try uploads[2].response().status == 429)
    try http.request("PUT", "/v1/kv/a", ann, body: [UInt8](repeating: 0, count: 100_000))
    #expect(http.node.pendingCalls.count == 1)
  }

  @Test("above the connection limit, only a user with few connections is admitted")
  func connections() throws {
    let http = try connect { $0.connections = 256 }
    let held = try [http] + (1..<256).map { _ in try http.openAnother() }
    for connection in held { try connection.request("GET", "/v1/kv/a", noisy) }
    let (heavy, light) = (try http.openAnother(), try http.openAnother())
    try heavy.request("GET", "/v1/kv/a", noisy)
    #expect(try heavy.response().status == 503)
    try light.request("GET", "/v1/kv/a", ann)
    #expect(http.node.pendingCalls.count == 257 && http.server.group.count(of: .regular) == 257)
  }

  @Test("a connection without a login is closed only at the connection limit")
  func anonymousConnections() throws {
    let http = try connect { $0.connections = 2 }
    http.advance(ticks: 10)
    #expect(http.isOpen)
    let other = try http.openAnother()
    try other.request("GET", "/v1/kv/a", ann)
    http.advance(ticks: 10)
    #expect(!http.isOpen && other.isOpen)
  }

  @Test("a connection is not closed as anonymous between a login and the token's first use")
  func login() throws {
    let http = try connect { $0.connections = 1 }
    // The reply to the login's catching up with the leader.
    http.node.response = .put(1)
    try http.request("POST", "/v1/login", body: Array(#"{"user":"ann","password":"p"}"#.utf8))
    #expect(try http.response().status == 200)
    http.advance(ticks: 10)
    #expect(http.isOpen)
  }

  @Test("the wait for a TLS handshake does not use up the time to log in")
  func queuedHandshake() throws {
    let (http, tls) = (try connect { $0.connections = 2 }, BackloggedTLS())
    try http.request("GET", "/v1/kv/a", noisy)
    http.server.security = tls
    let late = try http.openAnother()
    try late.send([TLSDetector.handshakeRecordType])
    http.advance(ticks: 10)
    tls.serve()
    http.advance(ticks: http.server.limits.lingerTicks - 1)
    #expect(late.isOpen)
    http.advance(ticks: 1)
    #expect(!late.isOpen)
  }

  @Test("handshakes are preferred while their address has few anonymous connections")
  func preferredHandshakes() throws {
    // The reserve is 32, so four connections are many.
    let (http, tls) = (try connect { $0.connections = 512 }, BackloggedTLS())
    http.server.security = tls
    let flood = try (0..<5).map { _ in
      let next = try http.openAnother()
      try next.send([TLSDetector.handshakeRecordType])
      return next
    }
    #expect(tls.preferences == [true, true, true, false, false] && flood.allSatisfy(\.isOpen))
  }

  @Test("a handshake that is always queued is closed in the end")
  func endlessHandshake() throws {
    let (http, tls) = (try connect { $0.connections = 2 }, BackloggedTLS())
    try http.request("GET", "/v1/kv/a", noisy)
    http.server.security = tls
    let slow = try http.openAnother()
    try slow.send([TLSDetector.handshakeRecordType])
    for _ in 0..<http.server.limits.reserveTicks + http.server.limits.lingerTicks {
      #expect(slow.isOpen)
      tls.serve()
      try slow.send([0])
      http.advance(ticks: 1)
    }
    #expect(!slow.isOpen)
  }

  @Test("a flood evicts its own silent connections, and not another address's")
  func eviction() throws {
    let http = try connect { ($0.connections, $0.reservedConnections) = (256, 16) }
    let flood = try (0..<262).map { _ in try http.openAnother(from: "192.0.2.1") }
    let other = try http.openAnother(from: "192.0.2.2")
    let later = try (0..<20).map { _ in try http.openAnother(from: "192.0.2.1") }
    #expect(other.isOpen && later.last?.isOpen == true && flood.last?.isOpen == false)
  }

  @Test(
    "one address cannot take all of the reserved connections",
    arguments: ["192.0.2.1", "192.0.2.3"], [true, false])
  func reservedConnections(holderOfRegularOnes: String, isLocal: Bool) {
    let group = HTTPServerGroup()
    func connect(from address: String) -> ConnectionSlot? {
      let account = group.accounts[address: address]
      defer { account.add(1, to: .connections) }
      return group.acquireSlot(isLocal: isLocal, isPreferred: group.hasFewConnections(account))
    }
    for _ in 0..<group.limits.connections { _ = connect(from: holderOfRegularOnes) }
    while connect(from: "192.0.2.1") != nil {}
    #expect(connect(from: "192.0.2.2") == (isLocal ? .localReserve : .reserve))
  }

  @Test("large pages are rendered one at a time, and users take turns")
  func largePages() throws {
    let http = try connect { _ in }
    let (queue, accounts) = (http.server.largeMessages, http.server.group.accounts)
    let reply = ClientReply(header: http.node.header, body: .failed(.connectionLimit))
    var order: [String] = []
    for user in ["noisy", "noisy", "noisy", "noisy", "ann"] {
      queue.submit(reply, for: accounts[.user(user)]) { _ in order.append(user) }
    }
    #expect(order == ["noisy"])
    http.advance(.seconds(1))
    #expect(order == ["noisy", "noisy", "ann", "noisy", "noisy"])
  }

  @Test("leaked watches leave room for others, and are given back")
  func watches() {
    let accounts = ClientAccounts(watches: 64)
    let (leaky, other) = (accounts[.user("leaky")], accounts[.user("ann")])
    #expect((0..<100).count { _ in leaky.admitWatch() } == 64)
    #expect((0..<100).count { _ in other.admitWatch() } == 2)
    for _ in 0..<3 { leaky.releaseWatch() }
    #expect(leaky.admitWatch() && !leaky.admitWatch())
  }

  @Test("rejections are logged with user and address, at a limited rate")
  func log() {
    let lines = Mutex<[String]>([])
    let accounts = ClientAccounts { line in lines.withLock { $0.append(line) } }
    let client = ConnectedClient(address: "192.0.2.7", accounts)
    let account = client.identify(.user("noisy", password: 0))
    for _ in 0..<1000 { client.recordRejection(of: "PUT /v1/kv/{key}", for: account, reason: "x") }
    #expect(
      lines.withLock { $0 }
        == [
          "rejected PUT /v1/kv/{key} from user noisy at address 192.0.2.7: x; rejections so far: 1"
        ])
  }

  @Test("accounts that hold nothing are forgotten")
  func boundedAccounts() {
    let accounts = ClientAccounts()
    let held = accounts[.user("ann")]
    for number in 0..<20_000 { _ = accounts[.address("\(number)")] }
    #expect(accounts.usage.count <= 4096 && accounts[.user("ann")] === held)
  }
}
