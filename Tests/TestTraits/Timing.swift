import Glibc
package import Testing

/// Upper bounds on measured time, which hold only on an idle machine.
package enum Timing {
  private static let isEnforced = getenv("QUOIN_TIMING") != nil

  /// Records an issue if `elapsed` reaches `limit`. Does nothing unless QUOIN_TIMING is set.
  package static func expect<Span: Comparable>(
    _ elapsed: Span, below limit: Span, sourceLocation: SourceLocation = #_sourceLocation
  ) {
    guard isEnforced else { return }
    #expect(elapsed < limit, sourceLocation: sourceLocation)
  }
}
