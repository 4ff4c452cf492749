extension ClientError {
  /// A more specific classification than `ClientError.code`, for errors that callers handle
  /// specially.
  package enum Cause: Hashable, Sendable {
    /// A plaintext request reached a TLS port.
    case tlsRequired
    /// One side's certificate is missing, unreadable or rejected, or the server does not use TLS.
    case tlsRejected
    /// Any other TLS failure.
    case tlsProtocol
    /// The node responded, but could not check the credentials with the cluster.
    case credentialsUnverified
    /// The server has no such HTTP route. This distinguishes the error from a 404 for a missing key
    /// or other resource.
    case unknownRoute
    /// The server rejected the `Idempotency-Key` header, so the write might succeed if resent
    /// without it.
    case idempotencyKey
    /// A disaster recovery created a new generation of the cluster (a recovery epoch), and the node
    /// still belongs to the old generation.
    case superseded
  }
}

extension ClientError.Cause {
  /// Derives the cause from the message text of an error received from a node. Only decoders call
  /// this.
  ///
  /// Neither the JSON errors of released servers nor the peer wire format have a field for the
  /// cause, so servers must not change the phrases matched here.
  package init?(decoding message: String, code: ClientError.Code) {
    switch code {
    case .stopping where message.contains(StatusPhrase.superseded): self = .superseded
    case .badRequest where message.contains("speaks TLS"): self = .tlsRequired
    case .badRequest where message.contains("Idempotency-Key"),
      .overloaded where message.contains("Idempotency-Key"):
      self = .idempotencyKey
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
