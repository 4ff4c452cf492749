import Testing

extension EndToEnd {
  @Suite("snapshot restore and TLS")
  struct RestoreSecurityTests {
    private func expect(after options: String, _ script: String) async throws {
      try await Cluster.use(starting: false) {
        try await $0.expectScript(
          """
          up --nodes 1 \(options)
          export QUOIN_ENDPOINTS=$host:7381
          kvctl put a secret; kvctl snapshot save s.snap; kvctl cluster down --data c
          restore() { kvctl snapshot restore s.snap --new-cluster "$@"; }
          two=1=$host:7391/$host:7381,2=$host:7392/$host:7382
          \(script)
          """)
      }
    }

    @Test("a secure cluster keeps TLS, with a new or a given CA, unless --plain is given")
    func local() async throws {
      try await expect(
        after: "--secure",
        """
        restore --data r --members $two
        cmp r/n1/tls/authority.pem r/n2/tls/authority.pem
        kvctl cluster up --data r --detach
        login="root:$(cat c/root-password)"
        curl -fsS --cacert r/n1/tls/authority.pem -u $login https://$host:7382/v1/kv/a | grep secret
        curl -sS -u $login http://$host:7382/v1/kv/a | grep 'speaks TLS'
        kvctl ca export ca.pem --data c
        restore --data given --members $two --ca ca.pem
        cmp c/n1/tls/authority.pem given/n2/tls/authority.pem
        restore --data plain --members $two --plain
        test -e plain/n1/identity -a ! -e plain/n1/tls
        """)
    }

    @Test("machines that are restored one by one get the same CA, or nothing")
    func perMachine() async throws {
      try await expect(
        after: "--secure",
        """
        restore --data r/n1 --members $two --node 1 >first
        id=$(grep -o -e '--restore-id [^ ]*' first)
        kvctl ca export other.pem --data c
        for choice in '' --secure --plain '--ca other.pem'; do
          fails 'restored with TLS' restore --data r/n2 --members $two --node 2 $id $choice
        done
        test ! -e r/n2
        eval "$(grep umask first)"
        eval "$(grep 'kvctl snapshot restore' first | sed s,DIR,r/n2,)"
        cp r/n1/tls/authority.key key
        fails 'not empty' restore --data r/n1 --members $two --node 1
        cmp key r/n1/tls/authority.key
        for n in 1 2; do
          kvnode --node-id $n --node-data r/n$n --listen-client $host:738$n \\
            --listen-peer $host:739$n 2>log$n &
        done
        within curl -fsS --cacert r/n1/tls/authority.pem -u "root:$(cat c/root-password)" \\
          https://$host:7382/v1/kv/a
        """)
    }

    @Test("without authentication, members on a network need a choice")
    func unknown() async throws {
      try await expect(
        after: "",
        """
        network=1=192.0.2.1:7380/192.0.2.1:7379,2=192.0.2.2:7380/192.0.2.2:7379
        fails '--secure.*--plain' restore --data r --members $network
        restore --data r --members $network --secure
        test -e r/n2/tls/node.pem
        """)
    }
  }
}
