import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension RollingUpgrade {
  /// Creates a cluster with TLS and authentication on the release, then upgrades, rolls back and
  /// upgrades it under load. The feature level stays the release's.
  /// - Returns: the upgrade, and a client of a user who may use only the keys that begin with "u".
  static func secureRoundTrip(_ cluster: Cluster, on hosts: AddressHosts) async throws
    -> (RollingUpgrade, KeyValueClient)
  {
    let (backups, saved) = (cluster.scratch.path + "/backups", cluster.scratch.path + "/saved")
    let upgrade = try await RollingUpgrade(
      cluster, creating: ["--secure"], flags: [2: ["--backup-to", backups]], on: hosts)
    let writer = try await upgrade.startWithAuthentication()
    try await hosts.define(with: upgrade.kvctl)
    try await upgrade.upgradeAndRollBack(writer: writer)

    // Until the level is raised, the released kvctl reads what both versions have written.
    #expect(try await cluster.ctl("snapshot", "save", saved).code == 0)
    let verified = try await cluster.run(upgrade.kvctl, ["snapshot", "verify", saved])
    #expect(verified.code == 0, "\(verified.errors)")
    let last = try await cluster.client.put("last", "x").revision
    try await cluster.waitForConvergence()
    try await upgrade.restart(2, as: nil)
    let restored = try await cluster.run(upgrade.kvctl, ["restore", backups])
    #expect(restored.output.contains("at revision \(last.number),"), "\(restored.errors)")
    return (upgrade, writer)
  }

  private func startWithAuthentication() async throws -> KeyValueClient {
    let caCertificate = TextFile.read(cluster.directory(1) + "/tls/authority.pem")
    let root = Cluster.Credentials(user: "root", password: "example", caCertificate: caCertificate)
    try await start()
    try await cluster.encryptedClient().enableAuthentication(rootPassword: root.password)
    cluster.logIn(root)
    try await cluster.waitUntilServing()
    let admin = cluster.client
    try await admin.addRole("app")
    try await admin.grantPermission(.readAndWrite, on: .prefix("u"), toRole: "app")
    try await admin.addUser("app", password: "example", roles: ["app"])
    cluster.logIn(
      Cluster.Credentials(user: "app", password: "example", caCertificate: caCertificate))
    let writer = cluster.client
    cluster.logIn(root)
    return writer
  }
}
