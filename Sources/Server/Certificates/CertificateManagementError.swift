/// A certificate or key is unusable. The description includes the remedy.
package struct CertificateManagementError: Error, Hashable, Sendable, CustomStringConvertible {
  package let description: String

  /// Whether the file did not respond, and so may yet be valid.
  package let isTimeout: Bool

  package init(_ description: String, isTimeout: Bool = false) {
    (self.description, self.isTimeout) = (description, isTimeout)
  }

  static let mismatch = CertificateManagementError("the key does not match the certificate")

  /// Runs `body`, and uses `context` as the error message if it fails. The original errors from the
  /// ASN.1 and TLS libraries are omitted, because they describe only library internals.
  static func withContext<Result>(
    _ context: String, _ body: () throws -> Result
  ) throws(CertificateManagementError) -> Result {
    do { return try body() } catch let error as CertificateManagementError { throw error } catch {
      throw CertificateManagementError(context)
    }
  }
}
