import SmallWorlds
import TestTraits
import Testing

@Suite("Every execution of the address protocols with few faults")
struct AddressSearchTests {
  /// Use `faultlab explore --addresses --faults N` to search with more.
  private func search(_ subject: FaultSearch.Subject) {
    let search = FaultSearch(subject, faults: 2, slots: TestLength.choose(4, long: 10))
    #expect(search.broken == nil, "\(search.trace.joined(separator: "\n"))")
    #expect(search.executions > 5000)
  }

  @Test("a sublease has one holder", .optimized) func subleases() { search(.subleases) }
  @Test("a pin has one holder", .optimized) func pins() { search(.pins) }
  @Test("an election keeps its promises", .optimized) func elections() { search(.elections) }
}
