import SmallWorlds
import TestTraits
import Testing

@Suite("Every interleaving of three nodes and two writes, to a depth")
struct InterleavingTests {
  /// Use `faultlab explore --interleavings --depth N` to search deeper.
  static let depths: [InitialClusterState: Int] = TestLength.choose(
    [.born: 8, .led: 6, .contested: 5, .unfinished: 5],
    long: [.born: 10, .led: 7, .contested: 7, .unfinished: 6])

  @Test(
    "no invariant is violated within the depth", .optimized, arguments: InitialClusterState.allCases
  )
  func invariantsHold(initialState: InitialClusterState) throws {
    var bounds = SearchBounds()
    bounds.depth = try #require(Self.depths[initialState])
    var checker = ModelChecker(initialState, bounds)
    let report = checker.run()
    #expect(report.broken == nil, "\(report.trace.joined(separator: "\n"))")
    #expect(report.depth == bounds.depth)
    print(
      "\(initialState): \(report.states) states, \(report.actions) actions, depth \(report.depth)")
  }

  @Test(
    "the search reaches states with both writes committed and with leader changes", .optimized)
  func coverage() {
    var bounds = SearchBounds()
    (bounds.copies, bounds.restarts, bounds.lingers, bounds.expiries) = (0, 0, 0, 0)
    bounds.depth = 9
    var quiet = ModelChecker(.led, bounds)
    let writes = quiet.run()
    // Genesis, the term's first entry, and both writes.
    #expect(writes.maxCommitted == 4)
    bounds.proposals = 0
    (bounds.expiries, bounds.lingers) = (2, 1)
    bounds.depth = 10
    var contested = ModelChecker(.contested, bounds)
    #expect(contested.run().maxLeaderships == 3)
  }

  @Test("the same bounds give the same states, and more depth more of them")
  func repeatable() {
    var bounds = SearchBounds()
    bounds.depth = 7
    var first = ModelChecker(.born, bounds)
    var second = ModelChecker(.born, bounds)
    let (a, b) = (first.run(), second.run())
    #expect(a.layers == b.layers && a.states == a.layers.reduce(0, +))
    #expect(zip(a.layers, a.layers.dropFirst()).allSatisfy { $0 < $1 })
  }
}
