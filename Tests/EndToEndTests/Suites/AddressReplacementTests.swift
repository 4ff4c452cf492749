import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Replacing a service address from a script")
  struct AddressReplacementTests {
    private func run(_ line: String, _ cluster: Cluster) async throws -> Cluster.CommandResult {
      try await cluster.kvctl(line.split(separator: " ").map(String.init) + cluster.clientFlags)
    }

    private static let shop = "balancer add shop 10.0.0.50:80 --backends 10.0.0.4:81"
    private static let web = "address add 10.0.0.50 --name web --unit haproxy"

    @Test(
      "a definition that would destroy another service needs --yes",
      arguments: [
        (shop, "balancer add blog 10.0.0.50:80 --backends 10.0.0.4:81"),
        (shop, "address add 10.0.0.50 --name shop"),
        ("address add 10.0.0.50 --name web --hook notify", "address add 10.0.0.50/24 --name db"),
        ("address add 10.0.0.50", shop),
        ("address add 10.0.0.50 --group 10.0.0.51", "address add 10.0.0.50"),
        ("address add 10.0.0.50 --name db --nodes 1", "address add 10.0.0.50 --name web"),
      ])
    func rejected(_ first: String, _ second: String) async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try #require(try await run(first, cluster).code == 0)
        let before = try await run("address ls -o json", cluster).output
        let result = try await run(second, cluster)
        #expect(result.code == 2 && result.errors.contains("--yes"), "\(result)")
        #expect(try await run("address ls -o json", cluster).output == before)
        #expect(try await run(second + " --yes", cluster).code == 0)
        #expect(try await run("address ls -o json", cluster).output != before)
      }
    }

    @Test("nothing replaces an address that has a unit")
    func unit() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try #require(try await run(Self.web, cluster).code == 0)
        for line in [Self.shop, Self.shop + " --yes", "address add 10.0.0.50 --name db"] {
          let result = try await run(line, cluster)
          #expect(result.code == 1 && result.errors.contains("kvctl address rm"), "\(result)")
        }
      }
    }

    @Test("the same service is replaced, and so is one that was removed or is only renamed")
    func accepted() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for line in [
          Self.shop, "balancer add shop 10.0.0.50:443 --backends 10.0.0.5:81",
          "address rm 10.0.0.50", "address add 10.0.0.50 --nodes 1",
          "address add 10.0.0.50 --name www",
          "address add 10.0.0.50 --name shop", Self.shop,
        ] {
          let result = try await run(line, cluster)
          #expect(result.code == 0, "\(line): \(result.errors)")
        }
      }
    }
  }
}
