internal import Certificates
internal import ClientProtocol
internal import FoundationEssentials
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// The CA and the users of a cluster with TLS and authentication.
struct ClusterSecuritySetup: Sendable {
  static let root = ClientCredentials.password(user: "root", password: rootPassword)
  /// The non-root user for test workloads. Its permissions cover only the workloads' key prefixes.
  static let user = (name: "app", password: "app-password")
  static let rootPassword = "root-password"
  private static let prefixes = [
    "a/", "c/", "e/", "n/", "r/", "s/", "t/", "w/", "etcd/", "lock of ",
  ]

  let caFile: String
  let encryption: ClientEncryption

  /// Creates a CA and issues the nodes' certificates.
  /// - Parameter hosts: The IP addresses to include in every certificate.
  init(
    _ nodes: [NodeSpec], hosts: [String], encryptsPeers: Bool,
    in directory: String
  ) throws(HarnessError) {
    let modes = TLSModes(clients: .on, members: encryptsPeers ? .on : .off)
    let caPEM = try Self.issueCertificates(to: nodes, hosts: hosts, modes)
    caFile = directory + "/authority.pem"
    try TextFile.write(caPEM, to: caFile)
    encryption = ClientEncryption(authority: caPEM)
  }

  /// Creates a CA, issues a certificate to each node, and returns the CA certificate as PEM.
  static func issueCertificates(
    to nodes: [NodeSpec], hosts: [String], _ modes: TLSModes
  ) throws(HarnessError) -> String {
    var caPEM = ""
    do {
      let (now, ca) = (Date(), try CertificateAuthority(at: Date()))
      for node in nodes {
        let (id, certificates) = (UInt64(node.id), CertificateDirectory(in: node.data))
        try certificates.write(ca, for: .node(id, since: 0), hosts: hosts, at: now)
        try certificates.setDesiredModes(modes)
        // Make the certificate valid for ten years, because the `date` fault sets a node's clock
        // past the normal expiry date.
        let identity = try ca.issue(
          to: .node(id, since: 0), hosts: hosts, at: now, validity: 3650 * 86_400)
        try TextFile.write(try identity.chainText, to: certificates.path + "/node.pem")
        try TextFile.write(identity.keyText, to: certificates.path + "/node.key")
        caPEM = TextFile.read(certificates.caFile)
      }
    } catch {
      throw HarnessError("cannot issue certificates: \(error)")
    }
    return caPEM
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
