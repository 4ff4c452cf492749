package import AdminSupport
package import Certificates
internal import FoundationEssentials
internal import NetworkTypes
package import NodeConfig
import ProcessSupport

extension CertificateAuthority {
  /// Generates the CA of a new cluster.
  package static func generate() throws(CommandFailure) -> CertificateAuthority {
    guard !BootClock.isWallTimeUnset else {
      throw CommandFailure("this machine's clock is years behind, so a new CA would expire early")
    }
    do { return try CertificateAuthority(at: Date()) } catch { throw CommandFailure("\(error)") }
  }
}

extension CertificateDirectory {
  /// A node's certificate records the log index of the membership configuration that was current
  /// when it was issued. This placeholder is recorded if that index is unknown. It is higher than
  /// any real index.
  package static let unknownMembership = UInt64.max >> 2

  /// Issues a new node's certificate, so that it uses TLS from its first start.
  /// - Parameter since: the log index of the current membership.
  package func provision(
    with ca: CertificateAuthority, for node: BasicNodeConfiguration, since: UInt64
  ) throws(CommandFailure) {
    do {
      // The CA certificate marks the directory as complete, so the modes must precede it.
      try SecretFile.makeDirectory(path)
      try setDesiredModes(.on)
      try write(
        ca, for: .node(node.id, since: since),
        hosts: [node.client.host, node.peer.host] + [node.name].compactMap(\.self), at: Date())
    } catch {
      throw CommandFailure("\(path): \(error)")
    }
  }
}
