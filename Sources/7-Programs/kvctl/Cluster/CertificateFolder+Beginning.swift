internal import Certificates
internal import FoundationEssentials
internal import KeyValueClient

extension Authority {
  /// That of a new cluster.
  static func made() throws(CommandFailure) -> Authority {
    do { return try Authority(at: Date()) } catch { throw CommandFailure("\(error)") }
  }
}

extension CertificateFolder {
  /// Makes a new node's certificates; it encrypts from its first start.
  /// - Parameter since: the index of the membership that stands.
  func begin(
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
