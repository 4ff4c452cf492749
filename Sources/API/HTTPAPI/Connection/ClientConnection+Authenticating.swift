internal import ClientProtocol
internal import ClientServices
internal import NIOCore

// Later requests of the connection wait while one is authenticated.
extension ClientConnection {
  func authenticate(_ request: Request) {
    request.credential = request.fields.credential ?? certificate
    isAuthenticating = true
    var isAsynchronous = false
    let isWanted = { self.context != nil }
    server.services.authenticate(
      request.credential, as: request.route.access, action: request.route.name,
      isWanted: isWanted
    ) { result in
      self.isAuthenticating = false
      // The client may have gone, or the request may have been rejected for another reason.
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
      carryOut(request)
    case .failure(let error):
      refuseNewest(Refusal(error))
      settle()
    }
  }

  private func resumeDecoding() {
    guard context != nil else { return }
    var bytes = ByteBuffer()
    swap(&bytes, &unread)
    work(on: &bytes)
    resumeReading()
  }
}
