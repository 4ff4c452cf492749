import Certificates
import FoundationEssentials

/// The TLS modes and certificates as read from disk. Loading blocks, so after startup it must not
/// run on an event loop.
struct LoadedTLSState: Sendable {
  let modes: TLSModes
  /// Nil if TLS is off.
  let certificates: NodeCertificates?
  let events: [NodeCertificates.Event]

  /// - Parameters:
  ///   - known: the certificates in use.
  ///   - previous: the modes in use.
  ///   - since: the log index of a membership that includes this node.
  ///   - hosts: the node's addresses in that membership.
  ///   - plain: the number of plaintext peer connections.
  init(
    _ settings: SecuritySettings, _ known: NodeCertificates?, previous: TLSModes,
    since: UInt64?, hosts: [String], plain: Int
  ) throws {
    let directory = settings.options.directory
    let modes: TLSModes
    do {
      modes = try Self.modes(settings, after: previous)
    } catch {
      // Renew the certificate before rethrowing, because the node keeps running in its current TLS
      // modes.
      _ = known?.refresh(since: since, hosts: hosts, at: Date())
      throw error
    }
    guard modes != .off else {
      (self.modes, certificates, events) = (modes, known, [])
      // Ignore a failure to write the TLS status file. It is only informational, and a full disk
      // must not stop the node.
      try? directory.recordApplied(modes, plain: plain)
      return
    }
    let lacksCA = CertificateManagementError(
      "tls.members needs the cluster's CA in \(directory.path): create it with kvctl cluster secure"
    )
    let current: NodeCertificates
    do {
      current = try known ?? NodeCertificates(settings.options, at: Date())
    } catch let error as CertificateManagementError where error.isTimeout && modes.members != .off {
      // Reading a certificate file timed out. The caller tolerates a timeout, so throw another
      // error: the node must never start without TLS for its peers.
      throw lacksCA
    }
    events = current.refresh(since: since, hosts: hosts, at: Date())
    guard modes.members == .off || current.hasCA else { throw lacksCA }
    certificates = current
    self.modes = modes
    try? directory.recordApplied(modes, plain: plain)
  }

  private static func modes(
    _ settings: SecuritySettings, after previous: TLSModes
  ) throws -> TLSModes {
    let directory = settings.options.directory
    let modes = settings.modes(wanted: try directory.desiredModes())
    try settings.validate(for: modes)
    // Refuse to turn TLS off at run time. No kvctl command disables TLS, so such a change means
    // that files in the certificate directory were lost.
    guard modes.clients != .off || previous.clients == .off,
      modes.members != .off || previous.members == .off
    else {
      throw CertificateManagementError(
        """
        \(directory.path) no longer contains the files that enable TLS: restore them before the \
        node restarts
        """
      )
    }
    return modes
  }
}
