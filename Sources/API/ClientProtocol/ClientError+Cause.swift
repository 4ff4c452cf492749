extension ClientError {
  /// A distinction that callers act on and that `code` does not make.
  package enum Cause: Hashable, Sendable {
    /// A plaintext request reached a TLS port.
    case tlsRequired
    /// One side's certificate is missing, unreadable or rejected, or the server does not use TLS.
    case tlsRejected
    /// Any other TLS failure.
    case tlsProtocol
    /// The node responded, but could not check the credentials with the cluster.
    case credentialsUnverified
    /// The route does not exist, as opposed to the object that it names.
    case unknownRoute
    /// The write might be accepted without its idempotency key.
    case idempotencyKey
    /// A later recovery epoch has superseded the node.
    case superseded
  }
}

extension ClientError.Cause {
  /// Classifies an error that a node has sent. Only decoders call this.
  ///
  /// Released servers' error documents and the frozen peer format have no field for the cause, so
  /// only the message carries it. Servers must keep these phrases.
  package init?(decoding message: String, code: ClientError.Code) {
    switch code {
    case .stopping where message.contains(NodeStatus.supersededWarning): self = .superseded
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
