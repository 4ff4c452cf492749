internal import BinaryCodec
package import ClientProtocol

extension RequestContext {
  /// Reads the status of all service addresses. Any user may, but only root sees it unredacted.
  package func addressOverview(_ completion: @escaping Completion<ServiceAddressOverview>) {
    submitStep(.services(.overview), completion) { reply throws(ClientError) in
      guard case .services(.overview(let overview)) = reply else { throw .unexpectedReply }
      guard let caller = self.caller, self.services.authenticator?.isRoot(caller) != true else {
        return completion(.success(overview))
      }
      self.submitStep(.examine(.usersAndRoles, .linearizable), completion) {
        reply throws(ClientError) in
        guard case .found(.auth(let view)) = reply else { throw .unexpectedReply }
        guard view.isEnabled, !view.isWhole else { return completion(.success(overview)) }
        // A partial view has only the caller's own roles.
        let readable = view.roles.flatMap(\.permissions).filter(\.access.reads).map(\.range)
        completion(.success(overview.redacted(readable: readable)))
      }
    }
  }
}

extension ServiceAddressOverview {
  /// The overview for a user without the role root. A backend prefix, its registered backends and
  /// the warnings about them reveal keys and values, so one of `readable` must cover the prefix.
  package func redacted(readable: [KeyRange]) -> Self {
    let lines = lines.map { line in
      line.redacted { prefix in readable.contains { $0.covers(prefix: Bytes(prefix.utf8)) } }
    }
    let candidates = candidates.map {
      Candidate(
        node: $0.node, isDrained: $0.isDrained, reportAgeMilliseconds: $0.reportAgeMilliseconds,
        health: $0.health.withoutOutput)
    }
    return ServiceAddressOverview(lines: lines, candidates: candidates)
  }
}

extension ServiceAddressOverview.AddressStatus {
  fileprivate func redacted(mayRead: (String) -> Bool) -> Self {
    var copy = self
    copy.entry.service = entry.service.redacted(mayRead: mayRead)
    for (index, status) in balancers.enumerated() {
      let config = entry.service.options.balancers.first { $0.listener == status.listener }
      if let prefix = config?.prefix, mayRead(prefix) { continue }
      copy.balancers[index].backends.removeAll(where: \.isRegistered)
      if config?.prefix != nil {
        copy.balancers[index].warnings = [
          "registered backends and warnings are hidden: they need read permission on their prefix"
        ]
      } else {
        // The holder's status can be older than the definition, and so name keys of a former
        // prefix.
        copy.balancers[index].warnings.removeAll { $0.hasPrefix("the key ") }
      }
    }
    return copy
  }
}

extension KeyRange {
  fileprivate func covers(prefix: Bytes) -> Bool {
    guard !prefix.lexicographicallyPrecedes(start) else { return false }
    switch end {
    case .single: return false
    case .before(let end): return prefix.lexicographicallyPrecedes(end) && !end.starts(with: prefix)
    case .unbounded: return true
    }
  }
}
