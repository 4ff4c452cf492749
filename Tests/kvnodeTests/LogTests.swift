import Foundation
import Logging
import QuoinServer
import Synchronization
import Testing

@testable import kvnode

@Suite("The node's log")
struct LogTests {
  private final class LineCollector: TextOutputStream, Sendable {
    let written = Mutex<[String]>([])

    func write(_ line: String) { written.withLock { $0.append(line) } }
  }

  @Test("a message is logged ten times a minute, and the next one says how many were dropped")
  func repeats() {
    var filter = RepeatedLogFilter()
    let start = ContinuousClock.now
    let results = (0..<25).map { filter.admit("a", at: start + .seconds($0)) }
    #expect(results.compactMap(\.self) == Array(repeating: 0, count: 10))
    #expect(filter.admit("b", at: start + .seconds(30)) == 0)
    #expect(filter.admit("a", at: start + .seconds(60)) == 15)
    #expect(filter.admit("a", at: start + .seconds(61)) == 0)
  }

  @Test("different messages are never dropped, and a repeated one stays limited among them")
  func distinct() {
    var filter = RepeatedLogFilter()
    let now = ContinuousClock.now
    for _ in 0..<10 { _ = filter.admit("a", at: now) }
    let dropped = (0..<1200).filter { filter.admit("\($0)", at: now) == nil }
    #expect(dropped.isEmpty)
    #expect(filter.admit("a", at: now) == nil)
  }

  @Test("the JSON format has one object per message, whatever the message contains")
  func json() throws {
    let lines = LineCollector()
    let log = Logger(label: "node 1") { NodeLogHandler(label: $0, format: .json, stream: lines) }
    log.debug("below the level")
    log.warning("a \"key\"\nwith a line feed", metadata: ["peer": "2"])
    let written = lines.written.withLock { $0 }
    try #require(written.count == 1 && !written[0].contains("\n"))
    var fields = try JSONDecoder().decode([String: String].self, from: Data(written[0].utf8))
    #expect(fields.removeValue(forKey: "time")?.hasSuffix("Z") == true)
    #expect(
      fields == [
        "level": "warning", "logger": "node 1", "source": "kvnodeTests",
        "message": "a \"key\"\nwith a line feed", "metadata": "peer=2",
      ])
  }
}
