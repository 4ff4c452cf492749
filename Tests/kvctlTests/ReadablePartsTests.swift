import BinaryCodec
import ClientProtocol
import Testing

@testable import DataTransfer

@Suite("The parts of a range that permissions cover")
struct ReadablePartsTests {
  @Test("have each permitted key once, in order, and no other")
  func exhaustive() {
    let keys: [Bytes] = [[1], [1, 0], [1, 1], [2], [255], [255, 1]]
    var ranges = [KeyRange.all]
    for key in keys {
      ranges += [.key(key), .prefix(key), KeyRange(start: key, end: .unbounded)]
      ranges.append(KeyRange(start: key, end: .before([2])))
    }
    func members(_ range: KeyRange) -> [Bytes] {
      keys.filter { key in
        switch range.end {
        case _ where key.lexicographicallyPrecedes(range.start): false
        case .single: key == range.start
        case .before(let end): key.lexicographicallyPrecedes(end)
        case .unbounded: true
        }
      }
    }
    for wanted in ranges {
      for first in ranges {
        for second in ranges {
          let expected = members(wanted).filter((members(first) + members(second)).contains)
          #expect(wanted.parts(within: [first, second]).flatMap(members) == expected)
        }
      }
    }
  }
}
