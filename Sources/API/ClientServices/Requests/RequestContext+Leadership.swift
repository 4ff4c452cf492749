package import ClientProtocol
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

  /// Submits a membership change for a client that may be connected to the virtual IP.
  ///
  /// Removing the leader needs a leadership transfer, which drains the VIP's connections. A change
  /// that waited for it would delay that drain and then lose its response. So the replica rejects
  /// the change with `transferRequired`, and this method requests the transfer. If the drain
  /// interrupts the request, the membership is unchanged, and the client can repeat it at the new
  /// leader. A failed transfer is retried until the deadline.
  package func changeMembershipAtVIP(
    _ change: MembershipChange, _ completion: @escaping Completion<ClientReply.Body>
  ) {
    limitDuration(to: timeout)
    submit(.changeMembership(change), as: caller, waitsForTransfer: false) { reply in
      guard case .failed(.transferRequired) = reply.body else {
        return completion(.success(reply.body))
      }
      self.transferLeadership(to: nil) { result in
        guard result != .failure(.interrupted) else { return completion(.failure(.interrupted)) }
        self.changeMembershipAtVIP(change, completion)
      }
    }
  }
}
