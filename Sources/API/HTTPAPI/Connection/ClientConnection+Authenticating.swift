internal import ClientProtocol
internal import ClientServices
internal import NIOCore

// While a request is being authenticated, later requests on the same connection wait.
extension ClientConnection {
  func authenticate(_ request: Request) {
    request.credential = request.fields.credential ?? certificate
    isAuthenticating = true
    var isAsynchronous = false
    let isStillNeeded = { self.context != nil }
    server.services.authenticate(
      request.credential, as: request.route.access, action: request.route.name,
      isStillNeeded: isStillNeeded
    ) { result in
      self.isAuthenticating = false
      // Continue only if the request is still pending. During authentication the client may have
      // disconnected, or the request may have been rejected.
      if self.context != nil, case .receiving? = self.exchanges.last?.state {
        self.proceed(with: request, result)
      }
      if isAsynchronous { self.resumeDecoding() }
    }
    isAsynchronous = true
  }

  private func proceed(with request: Request, _ result: Result<Caller?, ClientError>) {
    switch result {
    case .success(let caller):
      request.caller = caller
      dispatch(request)
    case .failure(let error):
      rejectNewest(HTTPRejection(error))
      writeReadyResponses()
    }
  }
}
