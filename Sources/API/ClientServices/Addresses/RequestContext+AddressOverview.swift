internal import BinaryCodec
package import ClientProtocol

extension RequestContext {
  /// Reads the status of all service addresses. Any user may, but registered backends and the
  /// warnings about them reveal keys and values, so those need read permission on the prefix.
  package func addressOverview(_ completion: @escaping Completion<ServiceAddressOverview>) {
    submitStep(.services(.overview), completion) { reply throws(ClientError) in
      guard case .services(.overview(let overview)) = reply else { throw .unexpectedReply }
      guard let caller = self.caller, self.services.authenticator?.isRoot(caller) != true,
        overview.lines.contains(where: { !$0.balancers.isEmpty })
      else { return completion(.success(overview)) }
      self.submitStep(.examine(.rights, .linearizable), completion) { reply throws(ClientError) in
        guard case .found(.rights(let view)) = reply else { throw .unexpectedReply }
        guard view.isEnabled, !view.isWhole else { return completion(.success(overview)) }
        // A partial view has only the caller's own roles.
        let readable = view.roles.flatMap(\.permissions).filter(\.access.reads).map(\.range)
        let lines = overview.lines.map { $0.hidingRegistrations(outside: readable) }
        completion(.success(ServiceAddressOverview(lines: lines, candidates: overview.candidates)))
      }
    }
  }
}

extension ServiceAddressOverview.AddressStatus {
  fileprivate func hidingRegistrations(outside readable: [KeyRange]) -> Self {
    var copy = self
    for (index, status) in balancers.enumerated() {
      let config = entry.service.options.balancers.first { $0.listener == status.listener }
      if let prefix = config?.prefix {
        guard !readable.contains(where: { $0.covers(prefix: Bytes(prefix.utf8)) }) else { continue }
        copy.balancers[index].warnings = [
          "registered backends and warnings are hidden: they need read permission on \(prefix)"
        ]
      }
      copy.balancers[index].backends.removeAll(where: \.isRegistered)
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
