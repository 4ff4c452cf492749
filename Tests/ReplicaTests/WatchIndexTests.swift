import BinaryCodec
import ClientProtocol
import Determinism
import Testing

@testable import Replica

@Suite("The interval tree of watches")
struct WatchIndexTests {
  private func key(_ random: inout SeededRandom) -> Bytes {
    (0..<random.below(4)).map { _ in [0, 1, 2, 255][Int(random.below(4))] }[...]
  }

  private func range(_ random: inout SeededRandom) -> KeyRange {
    switch random.below(8) {
    case 0: KeyRange(start: key(&random), end: .unbounded)
    case 1, 2: .prefix(key(&random))
    case 3, 4: .key(key(&random))
    case _: KeyRange(start: key(&random), end: .before(key(&random)))
    }
  }

  private func contains(_ range: KeyRange, _ key: Bytes) -> Bool {
    guard !key.lexicographicallyPrecedes(range.start) else { return false }
    return switch range.end {
    case .single: key == range.start
    case .before(let end): key.lexicographicallyPrecedes(end)
    case .unbounded: true
    }
  }

  @Test("a pass finds what a linear search finds, once, within its budget", arguments: 1...8)
  func matchesModel(seed: Int) throws {
    var random = SeededRandom(seed: UInt64(seed))
    var (index, model) = (WatchIndex(), [(range: KeyRange, tag: UInt64)]())
    for step in 0..<500 {
      if model.isEmpty || random.chance(step < 250 ? 3 : 1, in: 4) {
        let new = (range: range(&random), tag: random.next())
        index.insert(new.range, new.tag)
        model.append(new)
      } else {
        let old = model.remove(at: Int(random.below(UInt64(model.count))))
        index.remove(old.range, old.tag)
      }
      let keys = random.chance(1, in: 10) ? nil : (0...random.below(3)).map { _ in key(&random) }
      var (pass, found) = (WatchWakeupPass(), [UInt64]())
      pass.add(keys, matching: index)
      while !pass.isFinished {
        var budget = 1 + Int(random.below(9))
        found += pass.advance(in: index, budget: &budget)
        try #require(budget >= 0)
      }
      let expected = model.filter { watch in keys?.contains { contains(watch.range, $0) } ?? true }
      try #require(found.sorted() == expected.map(\.tag).sorted() && index.count == model.count)
    }
  }

  @Test("the tree stays balanced whatever the order", arguments: [1, 4095, 1237] as [UInt64])
  func balanced(stride: UInt64) {
    var index = WatchIndex()
    let range = KeyRange(start: [1], end: .before([9]))
    for number in 0..<4096 as Range<UInt64> { index.insert(range, number * stride % 4096) }
    #expect(index.height <= 16)
    for tag in 0..<4096 as Range<UInt64> where tag.nonzeroBitCount != 1 { index.remove(range, tag) }
    #expect(index.count == 12 && index.height <= 5)
  }
}
