internal import Determinism
internal import RaftTypes

/// Models the virtual IP's network segment by tracking which nodes currently accept its traffic.
///
/// On loopback, the node with the socket holds the VIP and a second bind fails. On an interface,
/// each kernel expires the VIP independently of its processes, and nothing prevents two holders.
/// The address policy must prevent that, which the simulator checks.
struct VIPNetworkSegment {
  private struct Assignment {
    var term: Term
    var until: Instant
  }

  // Indexed by node.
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
