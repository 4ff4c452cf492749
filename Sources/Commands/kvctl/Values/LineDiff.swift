internal import BinaryCodec

/// The differences between the lines of two values, as the hunks of a unified diff.
struct LineDiff {
  /// Each line of either value, after its mark: `-`, `+` or a space.
  private var rows: [(mark: Character, text: Bytes)] = []

  /// - Parameters: Either value is nil if the key does not exist.
  init(from before: Bytes?, to after: Bytes?) {
    var (old, new) = (Self.lines(of: before), Self.lines(of: after))
    // A final newline shows, as an empty line, only if the other value lacks it.
    if [old, new].allSatisfy({ $0.last?.isEmpty != false }) {
      (old, new) = (old.dropLast(), new.dropLast())
    }
    let (keptOld, keptNew) = Self.commonLines(old, new)
    var (oldIndex, newIndex) = (0, 0)
    for (oldEnd, newEnd) in zip(keptOld + [old.count], keptNew + [new.count]) {
      rows += old[oldIndex..<oldEnd].map { ("-", $0) }
      rows += new[newIndex..<newEnd].map { ("+", $0) }
      if oldEnd < old.count { rows.append((" ", old[oldEnd])) }
      (oldIndex, newIndex) = (oldEnd + 1, newEnd + 1)
    }
  }

  /// The output lines: for each hunk a header, and the changes with three lines of context.
  var lines: [String] {
    var hunks: [Range<Int>] = []
    for index in rows.indices where rows[index].mark != " " {
      let hunk = (index - 3..<index + 4).clamped(to: rows.indices)
      let joinsLast = hunks.last.map { $0.upperBound >= hunk.lowerBound } ?? false
      hunks.append((joinsLast ? hunks.removeLast() : hunk).lowerBound..<hunk.upperBound)
    }
    // By how many lines the earlier hunks put each value's line numbers behind the rows.
    var (added, removed) = (0, 0)
    return hunks.flatMap { hunk in
      func span(skipping mark: Character, _ skipped: inout Int) -> String {
        let count = rows[hunk].count { $0.mark != mark }
        defer { skipped += hunk.count - count }
        return "\(hunk.lowerBound - skipped + min(count, 1)),\(count)"
      }
      return ["@@ -\(span(skipping: "+", &added)) +\(span(skipping: "-", &removed)) @@"]
        + rows[hunk].map { "\($0.mark)\(String(decoding: $0.text, as: UTF8.self))" }
    }
  }

  private static func lines(of value: Bytes?) -> [Bytes] {
    guard let value, !value.isEmpty else { return [] }
    return value.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
  }

  /// The indices of a common subsequence, which is the longest unless `Limits.diffLines` applies.
  private static func commonLines(_ old: [Bytes], _ new: [Bytes]) -> ([Int], [Int]) {
    // Without the lines that only one value has, most edits leave little between equal ends.
    let shared = Set(old).intersection(new)
    let left = old.indices.filter { shared.contains(old[$0]) }
    let right = new.indices.filter { shared.contains(new[$0]) }
    let head = Array(zip(left, right).prefix { old[$0] == new[$1] }).count
    let tail = Array(
      zip(left[head...].reversed(), right[head...].reversed()).prefix { old[$0] == new[$1] }
    ).count
    let (oldRest, newRest) = (left[head...].dropLast(tail), right[head...].dropLast(tail))
    var (removed, added) = (Set(oldRest), Set(newRest))
    if oldRest.count + newRest.count <= Limits.diffLines {
      (removed, added) = ([], [])
      for change in newRest.map({ new[$0] }).difference(from: oldRest.map { old[$0] }) {
        switch change {
        case .remove(let offset, _, _): removed.insert(left[head + offset])
        case .insert(let offset, _, _): added.insert(right[head + offset])
        }
      }
    }
    return (left.filter { !removed.contains($0) }, right.filter { !added.contains($0) })
  }
}
