internal import Certificates
internal import ClientProtocol
internal import FoundationEssentials
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// The CA and the users of a cluster with TLS and authentication.
struct LiveSecurity: Sendable {
  static let root = ClientCredentials.password(user: "root", password: rootPassword)
  /// The workloads run as this user, who may use their keys and nothing else.
  static let user = (name: "app", password: "app-password")
  private static let rootPassword = "root-password"
  private static let prefixes = [
    "a/", "c/", "e/", "n/", "r/", "s/", "t/", "w/", "etcd/", "lock of ",
  ]

  let authorityFile: String
  let encryption: ClientEncryption

  /// - Parameter hosts: the addresses at which any node may be reached.
  init(
    _ nodes: [(id: NodeID, data: String)], hosts: [String], encryptsPeers: Bool, in folder: String
  ) throws(LiveFailure) {
    let modes = EncryptionModes(clients: .on, members: encryptsPeers ? .on : .off)
    let authorityText = try Self.issueCertificates(to: nodes, hosts: hosts, modes)
    authorityFile = folder + "/authority.pem"
    try TextFile.write(authorityText, to: authorityFile)
    encryption = ClientEncryption(authority: authorityText)
  }

  /// Gives every node a certificate of a new CA, and returns the CA's certificate.
  static func issueCertificates(
    to nodes: [(id: NodeID, data: String)], hosts: [String], _ modes: EncryptionModes
  ) throws(LiveFailure) -> String {
    var authorityText = ""
    do {
      let (now, authority) = (Date(), try Authority(at: Date()))
      for (id, data) in nodes {
        let certificates = CertificateFolder(in: data)
        try certificates.write(authority, for: .node(id.number, since: 0), hosts: hosts, at: now)
        try certificates.want(modes)
        // For ten years, because the nemesis `date` would outrun an ordinary one.
        let own = try authority.issue(
          to: .node(id.number, since: 0), hosts: hosts, at: now, life: 3650 * 86_400)
        try TextFile.write(try own.chainText, to: certificates.path + "/node.pem")
        try TextFile.write(own.keyText, to: certificates.path + "/node.key")
        authorityText = TextFile.read(certificates.authorityFile)
      }
    } catch {
      throw LiveFailure("cannot issue certificates: \(error)")
    }
    return authorityText
  }

  /// Creates the users, and enables authentication.
  func enable(with client: KeyValueClient) async throws(ClientError) {
    try await client.addRole(Self.user.name)
    for prefix in Self.prefixes {
      try await client.grantPermission(.readAndWrite, on: .prefix(prefix), toRole: Self.user.name)
    }
    try await client.addUser(Self.user.name, password: Self.user.password, roles: [Self.user.name])
    try await client.enableAuthentication(rootPassword: Self.rootPassword)
  }
}
