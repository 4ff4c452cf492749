import Testing

extension EndToEnd {
  @Suite("Credentials on a secure cluster")
  struct CredentialTests {
    /// Starts three nodes with the restricted user `app`, whose password is in the file `old`.
    private static let prelude = """
      up --secure; ca=c/n1/tls/authority.pem; echo old-secret >old; echo new-secret >new
      k() { kvctl "$@" --timeout 30s; }
      root() { k "$@" --endpoints $host:7382; }
      at="--endpoints https://$host:7383 --cacert $ca"
      # It reads first, because a write is not retried while a busy host checks the password.
      app() { k auth status $at --user app:$1-secret &&
        k "${@:2}" $at --user app:$1-secret; }
      root role add app; root role permit app readwrite app/ --prefix
      root user add app --role app --password-file old

      """

    @Test("an issued certificate works until its user is removed, and through a CA rotation")
    func certificate() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.expectScript(
          Self.prelude + """
            as() { k "${@:2}" $at --cert $1.pem --key $1.key; }
            root user cert app; test "$(stat -c %a app.key)" = 600
            fails 'pass --force' root user cert app
            fails 'not_found' root user cert nobody
            fails permission_denied app old user cert app --to own
            as app put app/1 x; fails permission_denied as app put other x
            root user rm app; root user add app --role app --no-password
            fails 'issue a new one' as app get app/1
            kvctl ca rotate --data c
            fails 'rotation is in progress' root user cert app --to next
            k user cert app --to next --endpoints $host:7381
            within as next get app/1
            kvctl ca rotate --finish --data c
            within as next get app/1
            root auth disable
            within fails 'authentication is disabled' k user cert app --to open --cacert $ca \\
              --endpoints https://$host:7383 --cert next.pem --key next.key --force
            root user cert app --to open --force
            """)
      }
    }

    @Test("a user changes their own password, and an overlap ends by itself or by a revocation")
    func passwords() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.expectScript(
          Self.prelude + """
            fails permission_denied app old user passwd root --password-file new
            app old user passwd --password-file new --overlap 1h
            root user passwd app --password-file new --overlap 1h
            root user ls -o table | grep 'old one until'
            fails 'name the user' root user passwd --password-file new
            app old put app/1 x; app new put app/1 y
            fails 'not this user.s current' app old user passwd --password-file old
            root user revoke-tokens app
            within fails unauthenticated app old get app/1
            app new watch app/1 --from 1 >seen 2>ended & watch=$!
            within grep y seen
            root user passwd app --password-file old --overlap 1s
            ! wait $watch; grep unauthenticated ended
            app old get app/1
            """)
      }
    }

    @Test(
      "an etcd token that only holds a watch open stays valid on every node; an idle one expires")
    func etcdTokens() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.expectScript(
          "export QUOIN_AUTH_IDLE=10s\n" + Self.prelude + """
            v3() { curl -sNm60 --cacert $ca "https://$host:738$1/v3/$2" -d "$3" "${@:4}"; }
            login() { v3 $1 auth/authenticate '{"name":"app","password":"old-secret"}' |
              grep -oP '"token":"\\K[^"]+'; }
            put() { v3 $1 kv/put '{"key":"YXBwL2s="}' -H "Authorization: $2"; }
            idle=$(login 3); busy=$(login 2)
            curl -sNm60 --cacert $ca https://$host:7382/v3/watch -H "Authorization: $busy" \\
              -d '{"create_request":{"key":"YXBwL2s="}}' >events & watch=$!
            root role permit app read shared/ --prefix
            # Any use would renew a token, so only time can show that it has expired.
            sleep 15
            put 1 "$idle" | grep 'invalid auth token'
            put 1 "$busy" | grep header; put 3 "$busy" | grep header
            root user revoke-tokens --all
            wait $watch; put 1 "$busy" | grep 'invalid auth token'
            """)
      }
    }
  }
}
