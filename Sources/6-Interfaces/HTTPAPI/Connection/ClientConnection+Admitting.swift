internal import ClientProtocol
internal import NIOCore

// Where users must sign in: finds out who asks before anything is done.
extension ClientConnection {
  func admit(_ request: Request) {
    request.proof = request.fields.proof ?? certificate
    guard request.route.access != .everybody else { return carryOut(request) }
    guard let proof = request.proof, let keeper = server.door.keeper else {
      return refuse(request, .signInFirst)
    }
    isIdentifying = true
    var isLate = false
    keeper.identify(proof) { result in
      self.isIdentifying = false
      // The client may have gone, or have been refused for another reason.
      if self.context != nil, case .receiving? = self.exchanges.last?.state {
        self.admit(request, result)
      }
      if isLate { self.goOn() }
    }
    isLate = true
  }

  private func admit(_ request: Request, _ result: Result<Caller, ClientError>) {
    switch result {
    case .failure(let error): refuse(request, error)
    case .success(let caller):
      request.caller = caller
      guard request.route.access == .user || server.door.keeper?.isRoot(caller) == true else {
        return refuse(request, ClientError(.forbidden(.everything)))
      }
      carryOut(request)
    }
  }

  private func refuse(_ request: Request, _ error: ClientError) {
    server.door.refused(
      request.caller?.name, "\(request.route.method.name) \(request.route.path)", error)
    refuseNewest(Refusal(error))
    settle()
  }

  /// Takes the requests that came meanwhile.
  private func goOn() {
    guard context != nil else { return }
    var bytes = ByteBuffer()
    swap(&bytes, &unread)
    work(on: &bytes)
    resumeReading()
  }
}

extension ClientError {
  static let signInFirst = ClientError(.notSignedIn)
}
