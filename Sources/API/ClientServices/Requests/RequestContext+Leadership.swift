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
  /// errors are left for the membership change to report. Leadership stays if that change is going
  /// to be rejected.
  package func yieldLeadership(
    before change: MembershipChange, _ completion: @escaping Completion<Void>
  ) {
    predictRejection(of: change) { isRejected in
      guard !isRejected else { return completion(.success(())) }
      self.transferLeadership(to: nil) {
        completion($0 == .failure(.interrupted) ? .failure(.interrupted) : .success(()))
      }
    }
  }

  /// Looks for the two lasting reasons that a leader cannot leave: the quorum and a pin. The
  /// replica still decides, so a wrong prediction costs only a needless transfer or the response.
  private func predictRejection(of change: MembershipChange, _ next: @escaping (Bool) -> Void) {
    submit(.clusterStatus) { reply in
      // The quorum shrinks with the loss of a voter only if their number is even.
      if case .status(let status) = reply.body, status.canLose == 0,
        !status.nodes.count(where: { $0.standing == .voter }).isMultiple(of: 2)
      {
        return next(true)
      }
      guard case .remove(let member) = change else { return next(false) }
      self.submit(.services(.overview)) { reply in
        guard case .services(.overview(let overview)) = reply.body else { return next(false) }
        let assignments = overview.lines.compactMap(\.entry.hold)
        next(assignments.contains { $0.node == member && $0.pin?.isRestored == false })
      }
    }
  }
}
