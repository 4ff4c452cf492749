import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("kvctl apply and dump")
  struct ApplyTests {
    /// No node is eligible for the address, so the host's network is not touched.
    private static let site = """
      addresses:
        - address: 192.0.2.50
          name: web
          nodes:
            - 9
          balancers:
            - port: 80
              backends:
                - 127.0.0.1:8080=3
              backend_check: none
            - port: 53
              protocol: udp
              backend_prefix: dns/
      roles:
        - name: "on"
          permissions:
            - prefix_b64: /gA=
              access: read
      users:
        - name: ann
          roles:
            - "on"
            - root

      """

    @Test("a file is validated, previewed, applied once and dumped, and keeps a drain")
    func lifecycle() async throws {
      try await Cluster.use { cluster in
        let invalid = try await apply(Self.site + "    rols: []\n", cluster)
        #expect(invalid.code == 1 && invalid.errors.contains("line 24"))
        let preview = try await apply(Self.site, cluster, "--dry-run")
        #expect(preview.code == 3 && preview.output.contains("add address 192.0.2.50"))
        #expect(try await cluster.ctl("dump").output == "addresses: []\nroles: []\nusers: []\n")

        let saved = "\u{feff}" + Self.site.replacing("\n", with: "\r\n")
        #expect(try await apply(saved, cluster, "-o", "json").output.contains(#""applied":4"#))
        try await cluster.client.updateServiceAddress("web") { $0.drain("127.0.0.1:8080") }
        #expect(try await cluster.ctl("dump").output == Self.site)
        let json = try await cluster.ctl("dump", "-o", "json").output
        let again = try await apply(json, cluster, "--prune", "--dry-run")
        #expect(again.code == 0 && again.output.contains("no changes"))

        #expect(try await apply(Self.site.replacing("=3", with: "=5"), cluster).code == 0)
        let stored = try await cluster.client.serviceAddresses().addresses.first?.definition
        #expect(stored?.balancers.first?.drained == ["127.0.0.1:8080=5"])
      }
    }

    @Test("a new user cannot log in, and --prune keeps the caller's access")
    func access() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        #expect(try await apply(Self.site + "  - name: bob\n", cluster).code == 0)
        try await cluster.client.setPassword("secret-ann", ofUser: "ann")
        try await cluster.client.enableAuthentication(rootPassword: "secret-root")
        await #expect(throws: ClientError.self) {
          try await cluster.client.signIn(user: "bob", password: "")
        }
        let empty = "{addresses: [], roles: [], users: []}"
        #expect(try await apply(empty, cluster, "--prune", "--user", "ann:secret-ann").code == 0)
        let dump = try await cluster.ctl("dump", "--user", "ann:secret-ann").output
        #expect(dump.hasPrefix("addresses: []") && dump.contains("prefix_b64"))
        #expect(dump.contains("name: root") && !dump.contains("bob") && !dump.contains("secret"))
      }
    }

    private func apply(_ file: String, _ cluster: Cluster, _ flags: String...) async throws
      -> Cluster.CommandResult
    {
      let path = "\(cluster.scratch.path)/site\(cluster.nextRun()).yaml"
      try TestDirectory.write(Array(file.utf8), to: path)
      return try await cluster.kvctl(["apply", "-"] + flags + cluster.clientFlags, input: path)
    }
  }
}
