import Testing

@testable import RaftCore

@Suite("CopyOnWriteBox")
struct CopyOnWriteBoxTests {
  private struct SampleValue: Hashable, Sendable {
    var items = [1]
    var name = "a"
  }

  @Test("mutating a copy does not affect other copies")
  func valueSemantics() {
    let first = CopyOnWriteBox(SampleValue())
    var second = first
    second.items.append(2)
    #expect(first.items == [1] && second.items == [1, 2])
    var third = second
    second.name = "b"
    third.name = "c"
    #expect(second.name == "b" && third.name == "c" && third.items == [1, 2])
  }

  @Test("equality and hashing use the boxed value")
  func equality() {
    var changed = CopyOnWriteBox(SampleValue())
    #expect(changed == CopyOnWriteBox(SampleValue()))
    #expect(Set([changed, CopyOnWriteBox(SampleValue())]).count == 1)
    changed.name = "b"
    #expect(changed != CopyOnWriteBox(SampleValue()))
  }
}
