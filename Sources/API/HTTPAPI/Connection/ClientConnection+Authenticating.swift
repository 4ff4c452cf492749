internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

// While an HTTP/1 request is being authenticated, later input on the same connection waits.
extension ClientConnection {
  /// Authenticates the newest request, and then calls `next` unless it is denied or gone.
  func authenticate(
    _ request: Request, as role: RequiredRole?, isDelayed: Bool = false, next: @escaping () -> Void
  ) {
    isAuthenticating = true
    var isAsynchronous = false
    let isStillNeeded = { self.context != nil }
    checkCredential(
      of: request, as: role, isDelayed: isDelayed, isStillNeeded: isStillNeeded
    ) { denial in
      self.isAuthenticating = false
      // Continue only if the request is still pending. During authentication the client may have
      // disconnected, or the request may have been rejected.
      if self.context != nil, case .receiving? = self.exchanges.last?.state {
        self.newestExchange.buffered.transfer(to: request.account)
        if let denial { self.deny(denial) } else { next() }
      }
      if isAsynchronous { self.resumeDecoding() }
    }
    isAsynchronous = true
  }

  private func deny(_ response: HTTPExchange.Response) {
    if case .body = inputState { inputState = .discarding(0) }
    newestExchange.buffered.amount = 0
    newestExchange.state = .responseReady(response)
    writeReadyResponses()
  }
}
