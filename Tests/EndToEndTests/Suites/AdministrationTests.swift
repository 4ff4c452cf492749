import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Administration through the client and kvctl")
  struct AdministrationTests {
    @Test("the example of docs/guides/LIBRARIES.md sets up a user who can log in")
    func example() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let client = cluster.client
        try await client.addRole("web")
        try await client.grantPermission(.readAndWrite, on: .prefix("shop/"), toRole: "web")
        try await client.addUser("ann", password: "secret", roles: ["web"])
        try await client.defineServiceAddress(
          ServiceAddressDefinition("10.0.0.50", name: "shop", check: "tcp://127.0.0.1:8080"))
        try await client.enableAuthentication(rootPassword: "top secret")

        let rejection = await #expect(throws: ClientError.self) { try await client.users() }
        #expect(rejection?.code == .unauthenticated)
        let token = try await client.signIn(user: "ann", password: "secret")
        let ann = KeyValueClient(
          ClientConfiguration(endpoints: cluster.endpoints, credentials: .token(token)))
        let status = try await ann.authenticationStatus()
        #expect(status.isEnabled && status.user == "ann")
        try await ann.put("shop/1", "x")

        cluster.logIn(Cluster.Credentials(user: "root", password: "top secret"))
        let lease = try await cluster.client.grantLease(.seconds(600)).id
        try await cluster.client.put("hidden", "x", lease: lease)
        #expect(try await ann.leaseTimeToLive(lease)?.duration == .seconds(600))
        try await cluster.client.disableAuthentication()
        #expect(try await client.authenticationStatus().isEnabled == false)
      }
    }

    @Test("names with slashes, spaces and percent signs work, and so do binary keys")
    func names() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let (client, user, role) = (cluster.client, "a/b %2F?", "r/permit 100%")
        let ranges: [KeyRange] = [
          .all, .key([0, 0xff] as Bytes), .prefix([0x61, 0xfe] as Bytes),
          KeyRange(start: [0x80], end: .before([0x90])), KeyRange(start: [0xa0], end: .unbounded),
        ]
        try await client.addRole(role)
        for range in ranges { try await client.grantPermission(.read, on: range, toRole: role) }
        try await client.addUser(user, password: nil)
        try await client.grantRole(role, toUser: user)
        try await client.setPassword("secret", ofUser: user)
        let account = try #require(try await client.users().first { $0.name == user })
        #expect(account.hasPassword && account.roles == [role])
        let permissions = try await client.roles().first { $0.name == role }?.permissions ?? []
        #expect(Set(permissions) == Set(ranges.map { Permission(.read, on: $0) }))
        let table = try await cluster.ctl("role", "ls", "-o", "table").output
        for keys in ["all", #"\x00\xff"#, #"a\xfe…"#, #"from \x80 up to \x90"#, #"from \xa0"#] {
          #expect(table.contains("\(role)  read  \(keys)\n"), "\(table)")
        }

        for range in ranges { try await client.revokePermission(on: range, fromRole: role) }
        try await client.revokeRole(role, fromUser: user)
        try await client.removeRole(role)
        try await client.removeUser(user)
        #expect(try await client.users().isEmpty)
      }
    }

    @Test("a service address is defined, moved and removed, and a member is drained")
    func serviceAddresses() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let client = cluster.client
        try await client.defineServiceAddress(
          ServiceAddressDefinition("fd00::50", name: "db", policy: .pool, failback: .seconds(3)))
        let address = try #require(try await client.serviceAddresses().addresses.first)
        #expect(address.name == "db" && address.policy == .pool && address.failback == .seconds(3))
        try await client.moveServiceAddress("fd00::50", to: NodeID(1))
        #expect(try await cluster.ctl("address", "ls").output.contains("pool    nobody, moving"))
        try await client.drainMember(NodeID(1))
        try await client.undrainMember(NodeID(1))
        try await client.removeServiceAddress("fd00::50")
        #expect(try await client.serviceAddresses().addresses.isEmpty)
      }
    }

    @Test("kvctl escapes terminal control sequences in data, but not its own")
    func terminal() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let text = "a\u{1b}]0;b\u{7}\u{9b}"
        try await cluster.client.put("k", text)
        #expect(try await cluster.ctl("get", "k").output == text)
        let errors = try await cluster.kvctl(["get", "k", "--revision", text]).errors
        #expect(errors.contains(#"a\x1b]0;b\x07\u009b"#), "\(errors)")

        var (master, slave): (Int32, Int32) = (0, 0)
        try #require(openpty(&master, &slave, nil, nil, nil) == 0)
        defer { for end in [master, slave] { close(end) } }
        _ = fcntl(master, F_SETFL, O_NONBLOCK)
        let tty = String(cString: try #require(ttyname(slave)))
        for (command, expected) in [
          (["get", "k"], #"a\x1b]0;b\x07\u009b"#),
          (["get", "k", "-o", "json"], #"a\u001b]0;b\u0007\u009b"#), (["top"], "\u{1b}[J"),
        ] {
          let run = try ChildProcess(
            [try ExecutablePaths.find().kvctl] + command + cluster.clientFlags, log: tty,
            errors: "/dev/null")
          defer { run.killAndWait() }
          var (shown, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
          _ = try await eventually("kvctl \(command) prints \(expected.debugDescription)") {
            let count = read(master, &buffer, buffer.count)
            shown += buffer.prefix(max(0, count))
            return String(decoding: shown, as: UTF8.self).contains(expected) ? true : nil
          }
        }
      }
    }
  }
}
