import BinaryCodec
import Testing

@testable import kvctl

@Suite("The lines of kvctl diff")
struct LineDiffTests {
  private func diff(_ old: String?, _ new: String?) -> [String] {
    LineDiff(from: old.map { Bytes($0.utf8) }, to: new.map { Bytes($0.utf8) }).lines
  }

  @Test("a created, a deleted and a replaced value")
  func wholeValues() {
    #expect(diff(nil, "a\nb\n") == ["@@ -0,0 +1,2 @@", "+a", "+b"])
    #expect(diff("a", nil) == ["@@ -1,1 +0,0 @@", "-a"])
    #expect(diff("a", "b") == ["@@ -1,1 +1,1 @@", "-a", "+b"])
    #expect(diff(nil, "") == [])
  }

  @Test("differences that are hard to see are differences")
  func invisible() {
    #expect(diff("a", "a\n") == ["@@ -1,1 +1,2 @@", " a", "+"])
    #expect(diff("a\r\n", "a\n") == ["@@ -1,1 +1,1 @@", "-a\r", "+a"])
    #expect(diff("\u{e9}", "e\u{301}").count == 3)
  }

  @Test("distant changes of a long value are separate hunks")
  func hunks() {
    let old = (1...50_000).map { "\($0)" }
    let new = ["new"] + old.dropLast() + ["end"]
    #expect(
      diff(old.joined(separator: "\n"), new.joined(separator: "\n")) == [
        "@@ -1,3 +1,4 @@", "+new", " 1", " 2", " 3",
        "@@ -49997,4 +49998,4 @@", " 49997", " 49998", " 49999", "-50000", "+end",
      ])
  }

  @Test("applying the hunks to the old value gives the new one, also beyond the limit")
  func roundTrip() throws {
    var pairs = (0..<300).map { _ in
      (0..<2).map { _ in (0..<Int.random(in: 1...40)).map { _ in "\(Int.random(in: 0...9))" } }
    }
    let long = (0..<Limits.diffLines).map { "\($0)" }
    pairs.append([long, long.reversed()])
    for pair in pairs {
      var (result, used) = ([String](), 0)
      for line in diff(pair[0].joined(separator: "\n"), pair[1].joined(separator: "\n")) {
        if let header = line.firstMatch(of: /@@ -(\d+),\d+ \+(\d+),/) {
          let start = try #require(Int(header.1)) - 1
          result += pair[0][used..<start]
          used = start
          #expect(Int(header.2) == result.count + 1, "\(pair)")
          continue
        }
        if line.first != "+" { used += 1 }
        if line.first != "-" { result.append(String(line.dropFirst())) }
      }
      #expect(result + pair[0][used...] == pair[1], "\(pair)")
    }
  }
}
