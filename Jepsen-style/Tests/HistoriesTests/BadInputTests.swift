import Determinism
import TestTraits
import Testing

@testable import Histories

@Suite("Histories that cannot be read")
struct BadInputTests {
  private static let validEvent = #"{"process":0,"type":"invoke","f":"read"}"#

  static let malformedInputs: [(text: String, line: Int)] = [
    ("hello", 1),
    ("\(validEvent)\n{\"process\":0", 2),
    ("\(validEvent)\n\n\n[1,2]\n", 4),
    ("\(validEvent)\n{\"process\":0,\"type\":\"done\",\"f\":\"read\"}", 2),
    ("\(validEvent)\n{\"type\":\"ok\",\"f\":\"read\"}", 2),
    ("\(validEvent)\n{\"process\":0,\"type\":\"ok\"}", 2),
    (
      "\(validEvent)\n"
        + "{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":18446744073709551616}",
      2
    ),
    ("\(validEvent) \(validEvent)", 1),
    ("{:process 0 :type :invoke :f :read}\n{:process 1\n:type :invoke", 2),
    ("{:process 0 :type :invoke :f :read}\n\n}", 3),
    ("[{:process 0 :type :invoke :f :read}\n", 2),
    ("{:process 0 :type :invoke :f :read]", 1),
    ("{:process 0 :type :invoke :f :read :value}", 1),
    ("{:process 0 :type :invoke :f :read}\nnil", 2),
    ("{:process 0 :type :invoke :f :write :value 99999999999999999999}", 1),
    ("{:process 0 :type :invoke :f :write :value \"never", 1),
    ("INFO  jepsen.util - 0\t:invoke\t:read\tnil\nWARN  something else\n", 2),
    ("INFO  jepsen.util - 0\t:invoke\t:read\n", 1),
    ("INFO  jepsen.util - [0]\t:invoke\t:read\tnil\n", 1),
  ]

  @Test("the error names the line", arguments: malformedInputs.indices)
  func namesTheLine(index: Int) throws {
    let (text, line) = Self.malformedInputs[index]
    let error = #expect(throws: HistoryError.self, "\(text)") {
      try History(reading: Array(text.utf8))
    }
    guard case .malformed(line, _) = error else {
      Issue.record("\(text): \(String(describing: error)), wanted line \(line)")
      return
    }
    #expect(error?.description.hasPrefix("line \(line): ") == true)
  }

  @Test("a completion without an invocation is refused on its line")
  func completesNothing() {
    let text = "\(Self.validEvent)\n\n{\"process\":1,\"type\":\"ok\",\"f\":\"read\"}"
    #expect(
      throws: HistoryError.unpaired(line: 3, reason: "process 1 has nothing to complete")
    ) { try History(reading: Array(text.utf8)) }
  }

  @Test("two operations open at once are refused")
  func twoOpen() {
    #expect(
      throws: HistoryError.unpaired(line: 2, reason: "process 0 has not completed: read")
    ) { try History(reading: Array("\(Self.validEvent)\n\(Self.validEvent)".utf8)) }
  }

  @Test("a completion of another function is refused")
  func otherFunction() {
    let text = "\(Self.validEvent)\n{\"process\":0,\"type\":\"ok\",\"f\":\"write\"}"
    let reason = "process 0 completes another operation than read"
    #expect(throws: HistoryError.unpaired(line: 2, reason: reason)) {
      try History(reading: Array(text.utf8))
    }
  }

  @Test("deeply nested values cause an error, not a stack overflow")
  func deep() {
    for opening in ["[", "{:a ", "#a ", "#_ ", "#{"] {
      let text = "{:process 0 :value " + String(repeating: opening, count: 100_000)
      let closed = text + String(repeating: "]", count: opening == "[" ? 100_000 : 0) + "}"
      #expect(throws: HistoryError.self, "\(opening)") { try History(reading: Array(closed.utf8)) }
    }
    let json = "{\"value\":" + String(repeating: "[", count: 100_000)
    #expect(throws: HistoryError.self) { try History(reading: Array(json.utf8)) }
  }

  @Test("an event longer than the limit is refused while it is read", .optimized)
  func long() throws {
    for start in ["{\"f\":\"", "{:f \"", "INFO  jepsen.util - "] {
      var reader = HistoryReader()
      try reader.read(Array(start.utf8)) { _, _ in }
      let error = #expect(throws: HistoryError.self) {
        try reader.read(repeatElement(UInt8(ascii: "x"), count: Limits.recordBytes)) { _, _ in }
      }
      guard case .tooLarge(1, _) = error else {
        Issue.record("\(start): \(String(describing: error))")
        continue
      }
    }
  }

  @Test("damaged bytes give a history or an error, never a trap", arguments: HistoryFormat.allCases)
  func mutatedInput(format: HistoryFormat) throws {
    var random = SeededRandom(seed: 11)
    for seed in 0..<400 as Range<UInt64> {
      let events = RandomEventGenerator(seed: seed, format: format).events(6)
      var bytes = try HistoryWriter(format: format).bytes(of: events)
      for _ in 0...random.below(4) {
        let index = Int(random.below(UInt64(bytes.count)))
        switch random.below(3) {
        case 0: bytes[index] = UInt8(truncatingIfNeeded: random.next())
        case 1: bytes.remove(at: index)
        default: bytes.insert(Array("{}[]()\"\\;#:,".utf8)[Int(random.below(12))], at: index)
        }
        if bytes.isEmpty { bytes = [0] }
      }
      do throws(HistoryError) {
        let history = try History(reading: bytes)
        #expect(history.operations.count <= history.eventCount)
      } catch {
        #expect(error.description.hasPrefix("line "))
      }
    }
  }
}
