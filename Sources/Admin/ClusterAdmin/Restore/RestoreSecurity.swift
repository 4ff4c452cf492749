internal import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import NodeConfig

/// Decides whether a restored cluster uses TLS, and whom it serves. A snapshot records whether
/// authentication was enabled, but nothing about TLS (decision 93).
package struct RestoreSecurity {
  package enum Choice {
    case plain, newCA
    case ca(CertificateAuthority)
  }

  /// Nil without TLS.
  package let ca: CertificateAuthority?
  let users: ListenUsers?
  /// Appended to the restore ID, so that the other machines can check that they have the same CA.
  package let idSuffix: String

  /// - Parameter firstSuffix: the first machine's `idSuffix`, or nil on that machine.
  package init(
    _ choice: Choice?, hasAuthentication: Bool, _ list: MemberList, firstSuffix: String?
  ) throws {
    let isLocal = list.files().allSatisfy(\.isOnLoopback)
    switch choice {
    case .ca(let given): ca = given
    case .newCA: ca = try .generate()
    case .plain: ca = nil
    case nil: ca = hasAuthentication ? try .generate() : nil
    }
    idSuffix = try ca.map { "-" + (try CACertificate($0).fingerprint).prefix(8) } ?? ""
    if let firstSuffix, firstSuffix != idSuffix {
      let remedy =
        firstSuffix.isEmpty
        ? "without TLS: pass --plain" : "with TLS: pass the file with its CA as --ca"
      throw CommandFailure(
        "the first node of this --restore-id was restored \(remedy); nothing was changed",
        status: .usage)
    }
    guard choice != nil || hasAuthentication || isLocal || list.members.count == 1 else {
      throw CommandFailure(
        "the snapshot does not record whether its members used TLS: pass --ca or --secure to "
          + "restore with TLS, or --plain to restore without; nothing was changed", status: .usage)
    }
    if case .plain = choice {
      users = .all
    } else {
      users = isLocal ? hasAuthentication ? .all : .owner : nil
    }
  }
}
