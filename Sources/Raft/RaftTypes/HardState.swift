/// The current term and the vote cast in it (§5.2). Must be durable before any message that depends
/// on it is sent (pitfall 2).
public struct HardState: Hashable, Sendable {
  public let term: Term
  /// Nil if the node has not voted in this term.
  public let vote: NodeID?

  public init(term: Term, vote: NodeID?) {
    self.term = term
    self.vote = vote
  }

  /// The initial state: term zero and no vote.
  public static let blank = HardState(term: .zero, vote: nil)
}
