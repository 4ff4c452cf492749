import Glibc
import Testing

extension EndToEnd {
  @Suite("Who can reach a local cluster", .enabled(if: getuid() == 0, "needs a second user"))
  struct LocalAccessTests {
    private static let helpers = """
      get() { curl -sS --fail-with-body -m 20 "$@"; }
      guest_get() { guest curl -sS --fail-with-body -m 20 "$@"; }
      closed() { fails 'only its owner and root.*user 4242' guest_get "$@"; }

      """

    private func expect(_ script: String) async throws {
      try await Cluster.use(starting: false) { try await $0.expectScript(Self.helpers + script) }
    }

    @Test("every port and protocol rejects other users, also after a restart and on a new node")
    func ownerOnly() async throws {
      try await expect(
        """
        up --nodes 1
        get -X PUT -d secret $host:7381/v1/kv/a
        closed $host:7381/v1/kv/a
        closed ${host%.*}.100:7379/v1/kv/a
        closed --http2-prior-knowledge $host:7381/metrics
        closed -d '{"key":"YQ=="}' $host:7381/v3/kv/range
        guest curl -si --http2-prior-knowledge -H 'content-type: application/grpc' -d '' \\
          $host:7381/etcdserverpb.KV/Range | grep 'grpc-status: 7'
        guest bash -c "exec 3<>/dev/tcp/$host/7391; read -t 20 <&3" || true
        within grep 'peer connection.*user 4242' c/n1/kvnode.log
        kvctl cluster up --data c --node 2 --empty
        closed $host:7382/livez
        test -z "$(find c -maxdepth 1 -type d -perm /077)"
        fails 'serves only its owner' up --plain
        kvctl cluster down --data c
        kvnode --config c/n1/node.yaml 2>log &
        within get $host:7381/v1/kv/a
        closed $host:7381/v1/kv/a
        """)
    }

    @Test("a write whose sender has closed its socket is not taken for root's")
    func closedSocket() async throws {
      try await expect(
        """
        up --nodes 1
        node=$(awk '{print $1; exit}' c/n1/lock)
        kill -STOP $node
        printf 'PUT /v1/kv/a HTTP/1.1\\r\\nHost: localhost\\r\\nContent-Length: 1\\r\\n\\r\\nx' |
          guest bash -c "cat >/dev/tcp/$host/7381"
        kill -CONT $node
        get -X PUT -d x $host:7381/v1/kv/b
        fails not_found get $host:7381/v1/kv/a
        """)
    }

    @Test("--plain and cluster init serve everyone; an older directory needs --plain")
    func plain() async throws {
      try await expect(
        """
        up --nodes 1 --plain
        guest_get $host:7381/livez
        kvctl cluster down --data c; rm -r c
        kvctl cluster init --data c --nodes 1 --host $host --vip none
        kvctl cluster up --data c --detach
        guest_get $host:7381/livez
        kvctl cluster down --data c
        sed -i /users:/d c/n1/node.yaml
        kvctl cluster up --data c --detach
        closed $host:7381/livez
        fails '^0$' grep -c users: c/n1/node.yaml
        kvctl cluster down --data c
        kvnode --config c/n1/node.yaml 2>log &
        within guest_get $host:7381/readyz
        kvctl cluster up --data c --detach >out
        fails '^0$' grep -c 'only its owner' out
        kvctl cluster down --data c
        kvctl cluster up --data c --detach --plain
        guest_get $host:7381/livez
        kvctl cluster down --data c
        kvctl cluster up --data c --detach
        guest_get $host:7381/livez
        """)
    }

    @Test("TLS alone opens nothing, not even through a member that joins with a token")
    func secured() async throws {
      try await expect(
        """
        up --nodes 1
        kvctl cluster secure --data c
        closed -k https://$host:7381/livez
        token=$(kvctl member token --data c | grep -o "$host:7381/[^ ]*" | head -1)
        kvctl member join $token --data d --host $host --client-port 7382 --peer-port 7392 --detach
        closed -k https://$host:7382/livez
        kvctl cluster down --data c
        sed -i /users:/d c/n1/node.yaml
        kvctl cluster up --data c --node 1
        closed -k https://$host:7381/livez
        """)
    }

    @Test("a network address needs --secure or --plain, before anything is deleted")
    func network() async throws {
      try await expect(
        """
        kvctl cluster init --data c --nodes 1 --host $host --vip none
        # The missing program keeps a kvctl without this check from starting a node.
        start="kvctl cluster up --detach --kvnode /nonexistent"
        fails '--secure.*--plain' $start --data d --host 0.0.0.0
        fails '--secure.*--plain' $start --data c --host $host --vip 0.0.0.0:7379 --fresh
        test -e c/n1/identity -a ! -e d
        """)
    }

    @Test("a context that the user cannot read selects no other cluster")
    func unreadableContext() async throws {
      try await expect(
        """
        install -d -m 755 home; install -d -m 700 home/quoin; cp $(command -v kvctl) home
        cd home; fails 'quoin/context' guest env XDG_CONFIG_HOME=. ./kvctl get a; cd ..
        """)
    }

    @Test("a restored plain cluster serves only its owner")
    func restored() async throws {
      try await expect(
        """
        up --nodes 1
        kvctl snapshot save s.snap --endpoints $host:7381
        kvctl cluster down --data c
        kvctl snapshot restore s.snap --data r --members 1=$host:7391/$host:7381
        kvnode --config r/n1/node.yaml 2>log &
        within get $host:7381/readyz
        closed $host:7381/livez
        """)
    }
  }
}
