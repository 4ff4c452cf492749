extension ClientError {
  /// A more specific classification than `ClientError.code`, for errors that callers handle
  /// specially. The raw value is the name used in JSON.
  package enum Cause: String, CaseIterable, Sendable {
    /// A plaintext request reached a TLS port.
    case tlsRequired = "tls_required"
    /// One side's certificate is missing, unreadable or rejected, or the server does not use TLS.
    case tlsRejected = "tls_rejected"
    /// Any other TLS failure.
    case tlsProtocol = "tls_protocol"
    /// The request has no credentials, and the cluster requires some.
    case credentialsMissing = "credentials_missing"
    /// The node responded, but could not check the credentials with the cluster.
    case credentialsUnverified = "credentials_unverified"
    /// The server has no such HTTP route. This distinguishes the error from a 404 for a missing key
    /// or other resource.
    case unknownRoute = "unknown_route"
    /// The table of idempotency keys is full, so the write might succeed without its key.
    case idempotencyKey = "idempotency_key"
    /// A disaster recovery created a new generation of the cluster (a recovery epoch), and the node
    /// still belongs to the old generation.
    case superseded
  }
}

extension ClientError.Cause {
  /// Infers the cause from an error's message, for the formats that have no field for it: the JSON
  /// of release 0.4.0, and the reply to a forwarded call.
  package init?(inferredFromMessage message: String, code: ClientError.Code) {
    switch code {
    case .stopping where message.contains(StatusPhrase.superseded): self = .superseded
    case .badRequest where message.contains("speaks TLS"): self = .tlsRequired
    case .overloaded where message.contains("Idempotency-Key"): self = .idempotencyKey
    case .unauthenticated where message.hasPrefix("authentication is required"):
      self = .credentialsMissing
    case .notFound where message.contains("no such path"): self = .unknownRoute
    case _ where message.hasPrefix("cannot verify the credentials"): self = .credentialsUnverified
    case _ where message.hasPrefix("this node requires a client certificate"): self = .tlsRejected
    case _: return nil
    }
  }
}

extension ClientError: CustomReflectable {
  /// Omits the internal cause, so that a printed error shows only the public properties.
  public var customMirror: Mirror {
    let children: [Mirror.Child] = [
      ("code", code), ("message", message), ("outcome", outcome), ("retryable", retryable),
      ("leader", leader as Any),
    ]
    return Mirror(self, children: children, displayStyle: .struct)
  }
}
