import Determinism
import Testing

@testable import KeyValueStore

@Suite("The tree against a sorted array")
struct KeyValueBTreeTests {
  private struct Key: Comparable {
    let bytes: [UInt8]
    static func < (a: Key, b: Key) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
  }

  private enum InsertionOrder: CaseIterable { case random, ascending, descending, runs }

  /// Returns a key with a long shared prefix, or a short binary key to exercise ties between the
  /// key prefixes cached in nodes.
  private func key(_ number: UInt64, long: Bool) -> [UInt8] {
    if long { return Array("some/shared/prefix/\(1_000_000 + number)".utf8) }
    return (0..<3).map { UInt8(truncatingIfNeeded: number >> (8 * (2 - $0))) }
  }

  private func numbers(_ order: InsertionOrder, _ count: UInt64, _ random: inout SeededRandom)
    -> [UInt64]
  {
    switch order {
    case .random: (0..<count).map { _ in random.below(count * 2) }
    case .ascending: Array(0..<count)
    case .descending: (0..<count).reversed()
    case .runs: (0..<count).map { ($0 % 97) * 1000 + $0 / 97 }
    }
  }

  private func record(_ key: [UInt8], _ revision: UInt64) -> VersionRecord {
    key.withUnsafeBytes {
      VersionRecord.make(
        key: $0, value: UnsafeRawBufferPointer(start: nil, count: 0), createRevision: 1,
        modRevision: revision, version: 1, lease: 0)
    }
  }

  @Test("insertion, lookup, rank and removal agree with it", arguments: [true, false])
  func agrees(long: Bool) {
    var random = SeededRandom(seed: 1)
    for order in InsertionOrder.allCases {
      var tree = KeyValueBTree()
      var oracle = SortedMap<Key, UInt64>()
      let numbers = numbers(order, 6000, &random)
      for (i, number) in numbers.enumerated() {
        let key = key(number, long: long)
        let replaced = tree.insert(record(key, UInt64(i + 2)))
        #expect(replaced?.info.modRevision == oracle[Key(bytes: key)])
        oracle[Key(bytes: key)] = UInt64(i + 2)
      }
      check(tree, oracle)
      // Remove all keys, in a different order than they were inserted.
      var remaining = oracle.keys
      while !remaining.isEmpty {
        let at = order == .descending ? 0 : Int(random.below(UInt64(remaining.count)))
        let key = remaining.remove(at: at)
        let removed = key.bytes.withUnsafeBytes { tree.remove(KeyPosition($0)) }
        #expect(removed?.info.modRevision == oracle.remove(key))
        if remaining.count % 1500 == 7 { check(tree, oracle) }
      }
      #expect(tree.count == 0 && tree.root.isLeaf)
    }
  }

  private func check(_ tree: KeyValueBTree, _ oracle: SortedMap<Key, UInt64>) {
    #expect(tree.checkInvariants())
    #expect(tree.all.map { Array($0.key) } == oracle.keys.map { $0.bytes })
    for (i, key) in oracle.keys.enumerated() where i % 37 == 0 {
      key.bytes.withUnsafeBytes { bytes in
        #expect(tree.find(KeyPosition(bytes))?.info.modRevision == oracle.values[i])
        #expect(tree.rank(of: KeyPosition(bytes)) == i)
        #expect(tree.rank(of: KeyPosition(bytes, revision: .max)) == i + 1)
      }
      (key.bytes + [0]).withUnsafeBytes { #expect(tree.find(KeyPosition($0)) == nil) }
    }
  }

  @Test("cursors iterate in both directions from any position")
  func cursors() {
    var tree = KeyValueBTree()
    let keys = (0..<400).map { key(UInt64($0 * 2), long: true) }
    for key in keys {
      tree.insert(record(key, 2))
    }
    for number in 0...801 as ClosedRange<UInt64> where number % 13 == 0 || number > 797 {
      let startKey = key(number, long: true)
      let split = Int((number + 1) / 2)
      startKey.withUnsafeBytes { bytes in
        var forwards = TreeCursor(tree, from: KeyPosition(bytes))
        var backwards = TreeCursor(tree, before: KeyPosition(bytes))
        var (after, before): ([[UInt8]], [[UInt8]]) = ([], [])
        while let record = forwards.record {
          after.append(Array(record.key))
          forwards.advance()
        }
        while let record = backwards.record {
          before.append(Array(record.key))
          backwards.retreat()
        }
        #expect(after == Array(keys[min(split, 400)...]))
        #expect(before.reversed() == Array(keys[..<min(split, 400)]))
      }
    }
    #expect(TreeCursor(tree, before: nil).record.map { Array($0.key) } == keys.last)
  }

  @Test("a copy keeps every record while the other is emptied, and the reverse")
  func copies() {
    var tree = KeyValueBTree()
    let keys = (0..<5000).map { key(UInt64($0), long: true) }
    for key in keys {
      tree.insert(record(key, 2))
    }
    let copy = tree
    for key in keys where key.last != UInt8(ascii: "7") {
      _ = key.withUnsafeBytes { tree.remove(KeyPosition($0)) }
    }
    #expect(copy.checkInvariants() && tree.checkInvariants())
    #expect((copy.count, tree.count) == (5000, 500))
  }

  @Test("joining a thin leaf with one that a copy shares leaves the copy as it was")
  func joiningSharedLeaves() {
    var tree = KeyValueBTree()
    let keys = (0..<5000).map { key(UInt64($0), long: true) }
    for key in keys {
      tree.insert(record(key, 2))
    }
    func remove(_ chosen: some Sequence<Int>) {
      for i in chosen { _ = keys[i].withUnsafeBytes { tree.remove(KeyPosition($0)) } }
    }
    // Keep a third of each leaf: too full to trigger a merge, but small enough to be a merge
    // target.
    remove(keys.indices.filter { $0 % 3 != 0 })
    let copy = tree
    remove(keys.indices.reversed().filter { $0 % 3 == 0 && $0 % 4 != 0 })
    #expect(tree.checkInvariants() && copy.checkInvariants())
    #expect(tree.all.map { Array($0.key) } == keys.indices.filter { $0 % 12 == 0 }.map { keys[$0] })
    #expect(copy.all.map { Array($0.key) } == keys.indices.filter { $0 % 3 == 0 }.map { keys[$0] })
  }

  @Test("extracting a range leaves valid trees and does not affect copies")
  func cutting() {
    var random = SeededRandom(seed: 11)
    for round in 0..<16 {
      let long = round % 2 == 0
      var builder = TreeBuilder()
      let keys = (0..<Int(random.below(5000))).map { key(UInt64($0 * 2), long: long) }
      for key in keys { builder.append(record(key, 2)) }
      var (tree, rest) = (builder.finish(), keys)
      for _ in 0..<8 where !rest.isEmpty {
        let (one, other) = (random.below(10_000), random.below(10_000))
        let ends = (key(min(one, other), long: long), key(max(one, other), long: long))
        let isOpen = random.chance(1, in: 6)
        let copy = tree
        let isTaken = { (key: [UInt8]) in
          !key.lexicographicallyPrecedes(ends.0)
            && (isOpen || key.lexicographicallyPrecedes(ends.1))
        }
        let taken = ends.0.withUnsafeBytes { low in
          ends.1.withUnsafeBytes { high in
            let bounds = KeyBounds(low: KeyPosition(low), high: isOpen ? nil : KeyPosition(high))
            #expect(tree.stats(in: bounds).records == rest.count { isTaken($0) })
            return tree.removeRange(bounds)
          }
        }
        #expect(copy.checkInvariants() && copy.all.map { Array($0.key) } == rest)
        #expect(taken.checkInvariants() && taken.all.map { Array($0.key) } == rest.filter(isTaken))
        rest.removeAll(where: isTaken)
        #expect(tree.checkInvariants() && tree.all.map { Array($0.key) } == rest)
        // The remaining tree must still support insertions and removals.
        for _ in 0..<50 {
          let key = key(random.below(10_000), long: long)
          if random.chance(1, in: 2) {
            if tree.insert(record(key, 3)) == nil {
              rest.insert(
                key, at: rest.firstIndex { key.lexicographicallyPrecedes($0) } ?? rest.count)
            }
          } else if key.withUnsafeBytes({ tree.remove(KeyPosition($0)) }) != nil {
            rest.removeAll { $0 == key }
          }
        }
        #expect(tree.checkInvariants() && tree.all.map { Array($0.key) } == rest)
      }
      for key in rest { _ = key.withUnsafeBytes { tree.remove(KeyPosition($0)) } }
      #expect(tree.isEmpty && tree.first == nil)
    }
  }

  @Test("a tree that is cut again and again does not grow in height")
  func cutOften() {
    var builder = TreeBuilder()
    for number in 0..<200_000 { builder.append(record(key(UInt64(number), long: true), 2)) }
    var tree = builder.finish()
    let height = tree.root.info.height
    for start in stride(from: 0 as UInt64, to: 199_000, by: 400) {
      let taken = key(start, long: true).withUnsafeBytes { low in
        key(start + 300, long: true).withUnsafeBytes { high in
          tree.removeRange(KeyBounds(low: KeyPosition(low), high: KeyPosition(high)))
        }
      }
      #expect(taken.count == 300)
    }
    #expect(tree.checkInvariants() && tree.root.info.height <= height)
  }
}
