/// Why certificates or keys cannot be used, and what to do.
package struct CertificateFault: Error, Hashable, Sendable, CustomStringConvertible {
  package let description: String

  package init(_ description: String) { self.description = description }

  static let mismatch = CertificateFault("the key does not match the certificate")

  /// Runs `body`, and reports its failure as `what`. The errors of the ASN.1 and TLS libraries are
  /// left out, because they describe only those libraries' internals.
  static func naming<Result>(
    _ what: String, _ body: () throws -> Result
  ) throws(CertificateFault) -> Result {
    do { return try body() } catch let fault as CertificateFault { throw fault } catch {
      throw CertificateFault(what)
    }
  }
}
