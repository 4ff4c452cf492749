import ClientProtocol
import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Revoked access")
  struct RevocationTests {
    @Test("pipelined requests that waited behind a long poll are denied to a deleted user")
    func pipelined() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let anonymous = cluster.client(
          at: cluster.endpoint(1), deadline: .seconds(60), replyTimeout: .seconds(60))
        try await anonymous.addUser("ann", password: "secret", roles: ["root"])
        _ = try await anonymous.takeSnapshot()
        try await anonymous.enableAuthentication(rootPassword: "secret")
        let token = try await anonymous.signIn(user: "ann", password: "secret")
        let connection = try RawConnection(cluster.endpoint(1), timeout: 60)
        let paths = ["/v1/status", "/v1/watch?key=a", "/v1/snapshot", "/metrics"]
        try connection.send(
          paths.map {
            "GET \($0) HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer \(token)\r\n\r\n"
          }.joined())
        #expect(try connection.reply()?.status == 200)
        cluster.logIn(.init(user: "root", password: "secret"))
        try await cluster.client(
          at: cluster.endpoint(1), deadline: .seconds(60), replyTimeout: .seconds(60)
        ).removeUser("ann")
        let text = try connection.readText { $0.ranges(of: "HTTP/1.1 ").count == 3 }
        #expect(text.ranges(of: "HTTP/1.1 401").count >= 2 && !text.contains("quoin_"))
      }
    }

    @Test("finishing a compromised CA's rotation invalidates the token of a user with 100 roles")
    func compromisedCA() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try cluster.start(1)
        func client(_ credentials: ClientCredentials? = nil) throws -> KeyValueClient {
          var configuration = try cluster.encryptedClient().configuration
          (configuration.deadline, configuration.replyTimeout) = (.seconds(60), .seconds(60))
          configuration.credentials = credentials
          return KeyValueClient(configuration)
        }
        let (anonymous, roles) = (try client(), (1...100).map { "r\($0)" })
        for role in roles { try await anonymous.addRole(role) }
        try await anonymous.addUser("ann", password: "secret", roles: roles)
        try await anonymous.enableAuthentication(rootPassword: "secret")
        let token = try await anonymous.signIn(user: "ann", password: "secret")
        let rotate = ["ca", "rotate", "--data", cluster.data]
        let started = try await cluster.kvctl(rotate + ["--compromised", "--yes"])
        try #require(started.code == 0, "\(started.errors)")
        try cluster.start(1)
        let holder = try client(.token(token))
        _ = try await eventually("the token works") { try? await holder.users() }
        let finished = try await cluster.kvctl(rotate + ["--finish"])
        #expect(finished.code == 0, "\(finished.errors)")
        let error = await #expect(throws: ClientError.self) { _ = try await holder.users() }
        #expect(error?.code == .unauthenticated)
        let users = try await client(.password(user: "ann", password: "secret")).users()
        #expect(users.first?.roles.count == 100)
      }
    }
  }
}
