internal import ClientProtocol
package import RaftTypes

// A leader releases the virtual IP before it transfers leadership, so the result of a transfer
// cannot reach a client that is connected there.
extension RequestContext {
  /// Fails with `.interrupted` if the client's connection is drained. The transfer then continues.
  package func transferLeadership(to target: NodeID?, _ completion: @escaping Completion<NodeID>) {
    let scope = child()
    func finish(_ result: Result<NodeID, ClientError>) {
      scope.end()
      adoptHeader(of: scope)
      completion(result)
    }
    scope.submit(.transferLeadership(to: target)) { reply in
      guard case .transferred(let leader) = reply.body else {
        return finish(.failure(reply.body.failure))
      }
      finish(.success(leader))
    }
    onInterrupt {
      scope.schedule(after: Limits.interruptDelay) { finish(.failure(.interrupted)) }
    }
  }

  /// Transfers leadership before the leader is removed or demoted. If that interrupts the request,
  /// the membership is unchanged, and the client can repeat the request at the successor. Other
  /// errors are left for the membership change to report.
  package func yieldLeadership(_ completion: @escaping Completion<Void>) {
    transferLeadership(to: nil) {
      completion($0 == .failure(.interrupted) ? .failure(.interrupted) : .success(()))
    }
  }
}
