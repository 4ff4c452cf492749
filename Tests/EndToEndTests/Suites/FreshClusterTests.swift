import Testing

extension EndToEnd {
  @Suite("kvctl cluster up --fresh")
  struct FreshClusterTests {
    @Test("it neither stops nor deletes a node whose configuration is elsewhere")
    func installed() async throws {
      try await Cluster.use(starting: false) {
        try await $0.expectScript(
          """
          kvctl cluster init --data c --nodes 1 --host $host --vip none --secure
          mv c/n1/node.yaml .
          kvnode --config node.yaml --node-data c/n1 2>log &
          within curl -fsk https://$host:7381/readyz
          fails 'has no node.yaml' up --fresh
          mv c real; mkdir c; ln -s ../real/n1 c/n1
          fails 'has no node.yaml' up --fresh
          curl -fsk https://$host:7381/readyz
          test -e real/n1/tls/authority.key -a -e real/n1/identity
          """)
      }
    }

    @Test("it does not delete a member of a cluster that spans machines")
    func machine() async throws {
      try await Cluster.use(starting: false) {
        try await $0.expectScript(
          """
          kvctl cluster init --data c --machine 192.0.2.1
          fails 'other machines' up --fresh
          test -e c/n1/tls/authority.key -a -e c/root-password
          """)
      }
    }
  }
}
