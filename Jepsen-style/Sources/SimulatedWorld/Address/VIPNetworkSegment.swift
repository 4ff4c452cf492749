internal import Determinism
internal import RaftTypes

/// Models the virtual IP's network segment by tracking which nodes currently accept its traffic.
///
/// A loopback VIP belongs to the node that has bound its socket, and a second bind fails. A VIP on
/// an interface is expired by each host's kernel, whether or not the node is running, and the
/// network does not stop two hosts from holding it. Quoin itself must prevent two holders, and the
/// simulator checks that it does.
struct VIPNetworkSegment {
  private struct Assignment {
    var term: Term
    var until: Instant
  }

  // Each node's VIP assignment, if any, by node index.
  private var assignments: [Assignment?]
  private(set) var changes = 0

  init(nodeCount: Int) { assignments = Array(repeating: nil, count: nodeCount) }

  /// The nodes that hold the VIP at `now`. More than one indicates a failure.
  func holders(at now: Instant) -> [Int] {
    assignments.indices.filter { (assignments[$0]?.until ?? now) > now }
  }

  /// The term in which the node holds the VIP, or nil if it is not a holder.
  func term(of nodeIndex: Int, at now: Instant) -> Term? {
    assignments[nodeIndex].flatMap { $0.until > now ? $0.term : nil }
  }

  /// Makes the node a holder of the VIP until the deadline.
  mutating func open(_ nodeIndex: Int, in term: Term, until: Instant) {
    assignments[nodeIndex] = Assignment(term: term, until: until)
    changes += 1
  }

  /// Extends the node's deadline, if it holds the VIP in `term`.
  mutating func renew(_ nodeIndex: Int, in term: Term, until: Instant) {
    guard let assignment = assignments[nodeIndex], assignment.term == term else { return }
    assignments[nodeIndex]?.until = max(assignment.until, until)
  }

  mutating func close(_ nodeIndex: Int) { assignments[nodeIndex] = nil }
}
