internal import ClientProtocol

/// What the members' probes say about one address on this node, with the reason for operators.
package enum PathVerdict: Hashable, Sendable {
  /// This node holds the address, and a path to it has never worked. The address is not moved.
  case unverified(String)
  /// This node holds the address, and clients are not served. A move is not known to help.
  case down(String)
  /// Another node would be the better holder.
  case unfit(String)

  /// Adds the verdict to the health of a host that knows of no problem.
  func applied(to health: ServiceHealth) -> ServiceHealth {
    guard health.state == .healthy else { return health }
    var result = health
    switch self {
    case .unverified(let reason):
      result.remark += (health.remark.isEmpty ? "" : "; ") + "unverified: \(reason)"
    case .down(let reason):
      (result.state, result.remark, result.isUnreachable) = (.unknown, reason, true)
    case .unfit(let reason): (result.state, result.remark) = (.failing, reason)
    }
    return result
  }
}
