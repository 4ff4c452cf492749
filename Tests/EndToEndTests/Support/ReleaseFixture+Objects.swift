import ClientProtocol
import KeyValueClient
import Testing

extension ReleaseFixture {
  static let root = Cluster.Credentials(user: "root", password: "example")

  /// From level 4 on, a release's data has each kind of object twice: "early" in the snapshot, and
  /// "late" only in the log.
  struct Objects {
    let name: String
    let lease: UInt64
    /// The revision at which NAME-config was first written.
    let firstVersion: UInt64
    /// The value of NAME/count.
    let count: Int
    /// The idempotency key and the revision of the first addition to NAME/count.
    let addition: (key: String, revision: UInt64)
  }

  /// Checks the roles, users, permissions, leases and key versions.
  func expect(_ all: [Objects], in cluster: Cluster) async throws {
    let lines = all.map { $0.name + "\n" }.joined()
    #expect(try await cluster.ctl("role", "ls").output == lines)
    #expect(try await cluster.ctl("user", "ls").output == lines + "root\n")
    let leases = all.map(\.lease).sorted().map { "\($0)\n" }.joined()
    #expect(try await cluster.ctl("lease", "ls").output == leases)
    for objects in all {
      let name = objects.name
      #expect(try await cluster.client.get("\(name)-config")?.version == 2)
      let lease = try #require(try await cluster.client.get("\(name)-ttl")?.lease)
      #expect(lease.number == objects.lease)
      #expect(try await cluster.client.leaseTimeToLive(lease)?.duration == .seconds(300 * 86_400))
      cluster.logIn(Cluster.Credentials(user: name, password: "example"))
      #expect(try await cluster.client.get("\(name)/count")?.valueText == "\(objects.count)")
      try await cluster.client.put("\(name)/new", "x")
      let denied = await #expect(throws: ClientError.self) {
        try await cluster.client.put("\(name)-config", "x")
      }
      #expect(denied?.code == .permissionDenied)
      cluster.logIn(Self.root)
    }
  }

  /// Checks old values and per-user idempotency keys.
  func expectHistory(of objects: Objects, in cluster: Cluster) async throws {
    let name = objects.name
    let old = try await cluster.ctl(
      "get", "\(name)-config", "--revision", "\(objects.firstVersion)")
    #expect(old.output == "first", "\(old.errors)")
    let repeated = try await post(
      "/v1/kv/\(name)/count/add", #"{"by":5}"#, as: name, to: cluster,
      headers: "Idempotency-Key: \(objects.addition.key)\r\n")
    let result = JSONFields(try #require(try repeated.reply()).text)
    #expect(result["value"] == "5" && result["revision"] == "\(objects.addition.revision)")
  }

  /// Uses HTTP/1.0, so that a streamed response is not chunked.
  func post(
    _ path: String, _ body: String, as user: String, to cluster: Cluster, headers: String = ""
  ) async throws -> RawConnection {
    let token = try await cluster.client.signIn(user: user, password: "example")
    let connection = try RawConnection(cluster.endpoint(1))
    try connection.send(
      "POST \(path) HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer \(token)\r\n\(headers)"
        + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    return connection
  }
}
