internal import Certificates
internal import FoundationEssentials

extension CertificateAuthority {
  /// Reads the file that `--ca` names.
  static func load(from file: String) throws -> CertificateAuthority {
    let text = try TextFileReader.contents(of: file)
    do {
      let ca = try CertificateAuthority(certificate: text, key: text)
      try ca.checkCanIssue(at: Date())
      return ca
    } catch {
      throw CommandFailure(
        "--ca \(file) cannot be the cluster's CA: \(error); pass a file from kvctl ca export, or "
          + "omit --ca to create a CA; nothing was changed", status: .usage)
    }
  }
}
