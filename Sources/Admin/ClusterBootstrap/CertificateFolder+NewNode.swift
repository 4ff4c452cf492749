package import AdminSupport
package import Certificates
internal import FoundationEssentials
internal import NetworkTypes
package import NodeConfig

extension Authority {
  /// The CA of a new cluster.
  package static func made() throws(CommandFailure) -> Authority {
    do { return try Authority(at: Date()) } catch { throw CommandFailure("\(error)") }
  }
}

extension CertificateFolder {
  /// The `since` of a node that does not know the membership: no running cluster has a later one.
  package static let unknownMembership = UInt64.max >> 2

  /// Issues a new node's certificate, so that it uses TLS from its first start.
  /// - Parameter since: the log index of the current membership.
  package func begin(
    with authority: Authority, for node: NodeFile, since: UInt64
  ) throws(CommandFailure) {
    do {
      try write(
        authority, for: .node(node.id, since: since), hosts: [node.client.host, node.peer.host],
        at: Date())
      try want(.on)
    } catch {
      throw CommandFailure("\(path): \(error)")
    }
  }
}
