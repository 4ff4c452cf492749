import Determinism
import NetworkTypes
import Testing

@testable import LinuxNetwork

@Suite("The keys of direct flows")
struct DirectFlowTests {
  @Test("only the two key lengths parse, and a parsed flow survives a round trip")
  func randomKeys() {
    var random = SeededRandom(seed: 72)
    for _ in 0..<2000 {
      let key = (0...random.below(32)).map { _ in UInt8(random.below(256)) }.dropFirst()
      let flow = DirectFlow(key: key)
      #expect((flow != nil) == [12, 24].contains(key.count))
      #expect(flow.flatMap { DirectFlow(key: $0.key[...]) } == flow)
    }
  }
}
