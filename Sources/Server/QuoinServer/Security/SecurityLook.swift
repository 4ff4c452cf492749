import Certificates
import Foundation

/// What is found when a node looks at its certificates. Reads the disk: after the start, not on an
/// event loop.
struct SecurityLook: Sendable {
  let modes: EncryptionModes
  /// Nil: nothing is encrypted.
  let certificates: NodeCertificates?
  let notes: [NodeCertificates.Note]

  /// - Parameters:
  ///   - known: what the node uses now.
  ///   - previous: the modes in use.
  ///   - since: the membership that it belongs to.
  ///   - hosts: its addresses in that membership.
  ///   - plain: connections with members that anybody can read.
  init(
    _ settings: SecuritySettings, _ known: NodeCertificates?, previous: EncryptionModes,
    since: UInt64?, hosts: [String], plain: Int
  ) throws {
    let folder = settings.wishes.folder
    let modes: EncryptionModes
    do {
      modes = try Self.modes(settings, after: previous)
    } catch {
      // The node goes on in its current modes, so its certificate must still be renewed.
      _ = known?.refresh(since: since, hosts: hosts, at: Date())
      throw error
    }
    guard modes != .off else {
      (self.modes, certificates, notes) = (modes, known, [])
      // For people and programs that look: a full disk must not keep the node from its work.
      try? folder.apply(modes, plain: plain)
      return
    }
    let current = try known ?? NodeCertificates(settings.wishes, at: Date())
    notes = current.refresh(since: since, hosts: hosts, at: Date())
    guard modes.members == .off || current.hasAuthority else {
      throw CertificateFault(
        "tls.members needs the cluster's CA in \(folder.path): create it with kvctl cluster secure"
      )
    }
    certificates = current
    self.modes = modes
    try? folder.apply(modes, plain: plain)
  }

  private static func modes(
    _ settings: SecuritySettings, after previous: EncryptionModes
  ) throws -> EncryptionModes {
    let folder = settings.wishes.folder
    let modes = settings.modes(wanted: try folder.wanted())
    try settings.validate(for: modes)
    // No command turns TLS off, so files have been lost.
    guard modes.clients != .off || previous.clients == .off,
      modes.members != .off || previous.members == .off
    else {
      throw CertificateFault(
        """
        \(folder.path) no longer contains the files that enable TLS: restore them before the \
        node restarts
        """
      )
    }
    return modes
  }
}
