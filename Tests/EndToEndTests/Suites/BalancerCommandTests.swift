import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Managing balancers and addresses with kvctl")
  struct BalancerCommandTests {
    private static let web = "balancer add web 10.0.0.50:80 --backends 10.0.1.4:80=3 --nodes 1"

    @discardableResult
    private func run(_ line: String, _ cluster: Cluster, status: Int = 0) async throws
      -> Cluster.CommandResult
    {
      let result = try await cluster.kvctl(
        line.split(separator: " ").map(String.init) + cluster.clientFlags)
      try #require(Int(result.code) == status, "\(line): \(result.errors)")
      return result
    }

    private func stored(_ cluster: Cluster) async throws -> ServiceAddressDefinition {
      try #require(try await cluster.client.serviceAddresses().address("10.0.0.50").definition)
    }

    @Test("balancers share an address, which goes with the last of them")
    func severalPorts() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await run(Self.web, cluster)
        try await run("balancer add tls web:443 --backends 10.0.1.4:443", cluster)
        try await run("balancer set tls --affinity client --source 10.0.1.50", cluster)
        for line in [
          "balancer set 10.0.0.50 --mode direct", "balancer rm 10.0.0.50", "address rm tls",
        ] {
          try await run(line, cluster, status: 2)
        }
        let both = try await stored(cluster)
        #expect(both.balancers.map(\.affinity) == [nil, .client])
        #expect(both["nodes"] == "1" && both.source == "10.0.1.50")
        try await run("balancer rm web", cluster)
        // The address is still named web, which must not select the remaining balancer.
        try await run("balancer rm web", cluster, status: 3)
        try await run("balancer set tls --clear affinity,source", cluster)
        let rest = try await stored(cluster)
        #expect(rest.balancers.map(\.affinity) == [nil] && rest.source == nil)
        try await run("balancer rm tls", cluster)
        #expect(try await cluster.client.serviceAddresses().addresses.isEmpty)
      }
    }

    @Test("the same name on another port reports the port that closes")
    func movedPort() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await run(Self.web, cluster)
        let result = try await run("balancer add web 10.0.0.50:443 --backend-prefix b/", cluster)
        #expect(result.errors.contains("tcp/80 is no longer forwarded"))
      }
    }

    @Test("a drain keeps the weight, and --wait fails without a holder's count")
    func drain() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await run(Self.web, cluster)
        try await run("balancer drain web 10.0.1.9:80", cluster, status: 3)
        try await run("balancer drain web 10.0.1.4:80", cluster)
        let wait = try await run(
          "balancer drain web 10.0.1.4:80 --wait-timeout 1s", cluster, status: 1)
        #expect(wait.errors.contains("unknown"))
        #expect(try await stored(cluster).balancers[0].backends == ["10.0.1.4:80=0"])
        try await run("balancer undrain web 10.0.1.4:80", cluster)
        #expect(try await stored(cluster).balancers[0].backends == ["10.0.1.4:80=3"])
      }
    }

    @Test("concurrent changes of different options all take effect")
    func concurrentChanges() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await run("address add 10.0.0.50 --name db --unit db", cluster)
        let changes = [
          "group": "10.0.0.51", "stop-timeout": "9s", "failback": "7s", "apart": "web",
        ]
        try await withThrowingDiscardingTaskGroup { group in
          for (option, value) in changes {
            group.addTask { try await run("address set db --\(option) \(value)", cluster) }
          }
        }
        let definition = try await stored(cluster)
        for (option, value) in changes { #expect(definition[option] == value) }
      }
    }

    @Test("an invalid definition exits with 1, a malformed argument with 2, an absent one with 3")
    func exitStatuses() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await run("address add 10.0.0.50", cluster)
        for (line, status) in [
          ("add 127.0.0.1", 1), ("add 10.0.0.51 --policy x", 1), ("add 10.0.0.51 --rise x", 2),
          ("add x", 2), ("rm 10.0.0.999", 2), ("set 10.0.0.50 --clear x", 2),
          ("set 10.0.0.50 --clear backends", 2), ("rm 10.0.0.51", 3), ("rm web", 3),
        ] {
          try await run("address " + line, cluster, status: status)
        }
      }
    }

    @Test("a balancer that is added while the last one is removed stays")
    func additionDuringRemoval() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await run(Self.web, cluster)
        // The two steps of `balancer rm web`, with the addition between them.
        let listed = try await cluster.client.serviceAddresses().address("web")
        try await run("balancer add tls 10.0.0.50:443 --backend-prefix b/", cluster)
        #expect(try await cluster.client.removeServiceAddress(unchanged: listed) == false)
        #expect(try await stored(cluster).balancers.map(\.port) == [80, 443])
      }
    }

    @Test("-o json prints one object")
    func json() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for (line, member) in [
          (Self.web, "warnings"), ("balancer ls", "balancers"),
          ("address history web", "addresses"), ("endpoints web", "addresses"),
          ("role add r", "name"), ("user add u --no-password --role r", "roles"),
        ] {
          let output = try await run(line + " -o json", cluster).output
          #expect(JSONFields(output)[member] != nil && output.split(separator: "\n").count == 1)
        }
      }
    }
  }
}
