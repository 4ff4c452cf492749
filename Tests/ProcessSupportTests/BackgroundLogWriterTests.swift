import Glibc
import TestTraits
import Testing

@testable import ProcessSupport

@Suite("Background log writer", .serialized, .realTime, .timeLimit(.minutes(1)))
struct BackgroundLogWriterTests {
  /// A pipe with a log writer on its write end.
  private final class PipeHarness {
    private(set) var reader: Int32
    let writer: BackgroundLogWriter
    let writeEnd: Int32

    init() throws {
      signal(SIGPIPE, SIG_IGN)
      var ends: [Int32] = [0, 0]
      try #require(pipe(&ends) == 0)
      (reader, writeEnd) = (ends[0], ends[1])
      writer = BackgroundLogWriter(program: "test", to: writeEnd)
    }

    // The write end stays open because the writer's thread keeps running.
    deinit { closeReader() }

    func closeReader() {
      if reader >= 0 { close(reader) }
      reader = -1
    }

    /// Reads lines until the most recent one starts with `last`.
    func read(until last: String) -> [Substring] {
      var bytes: [UInt8] = []
      var buffer = [UInt8](repeating: 0, count: 1 << 16)
      while true {
        let count = Glibc.read(reader, &buffer, buffer.count)
        guard count > 0 else { return [] }
        bytes += buffer[..<count]
        guard bytes.last == UInt8(ascii: "\n") else { continue }
        let start = bytes.dropLast().lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
        if bytes[start...].starts(with: last.utf8) {
          return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        }
      }
    }
  }

  private static func line(_ number: Int) -> String {
    "line \(number) " + String(repeating: "x", count: number % 300) + "\n"
  }

  @Test("writing never blocks, and lines arrive complete and in order")
  func order() throws {
    let harness = try PipeHarness()
    // Write several times the pipe's capacity, but less than the queue's.
    for number in 0..<3000 { harness.writer.write(Self.line(number)) }
    harness.writer.write("end\n")
    let read = harness.read(until: "end").dropLast()
    #expect(read.map { "\($0)\n" } == (0..<3000).map(Self.line))
  }

  @Test("lines that overflow the queue are dropped and replaced by a count")
  func fullQueue() throws {
    let harness = try PipeHarness()
    let count = 100_000
    for number in 0..<count { harness.writer.write(Self.line(number)) }
    // Nothing has been read so far. Draining the pipe makes room for later lines.
    let before = harness.read(until: "test: ")
    harness.writer.write("afterwards\n")
    let after = harness.read(until: "afterwards")
    let kept = before.dropLast()
    #expect(kept.map { "\($0)\n" } == (0..<kept.count).map(Self.line))
    #expect(kept.reduce(0) { $0 + $1.utf8.count + 1 } <= 2 * Limits.queueBytes + (1 << 16))
    let notice = "test: \(count - kept.count) log lines were dropped"
    #expect(before.last?.hasPrefix(notice) == true, "\(before.last ?? "")")
    #expect(after == ["afterwards"])
  }

  @Test("a line that is longer than the whole queue is counted like others")
  func longLine() throws {
    let harness = try PipeHarness()
    harness.writer.write(String(repeating: "x", count: Limits.queueBytes) + "\n")
    #expect(
      harness.read(until: "test: ").first?.hasPrefix("test: 1 log lines were dropped") == true)
    harness.writer.write("afterwards\n")
    #expect(harness.read(until: "afterwards") == ["afterwards"])
  }

  @Test("finish flushes all lines and the final one before it returns")
  func finish() throws {
    let harness = try PipeHarness()
    for number in 0..<100 { harness.writer.write(Self.line(number)) }
    harness.writer.finish("the reason")
    var unread: Int32 = 0
    _ = ioctl(harness.reader, UInt(FIONREAD), &unread)
    let all = (0..<100).map(Self.line) + ["the reason\n"]
    #expect(Int(unread) == all.reduce(0) { $0 + $1.utf8.count })
    #expect(harness.read(until: "the reason").map { "\($0)\n" } == all)
  }

  @Test("finish times out on a blocked reader, and the final line is never dropped")
  func finishWithBlockedReader() throws {
    let harness = try PipeHarness()
    for number in 0..<100_000 { harness.writer.write(Self.line(number)) }
    harness.writer.finish("the reason")
    let read = harness.read(until: "the reason")
    #expect(read.dropLast().last?.hasPrefix("test: ") == true)
    #expect(read.last == "the reason")
  }

  @Test("text within a line cannot forge another line or control a terminal")
  func forgery() throws {
    let harness = try PipeHarness()
    harness.writer.write("user a\nerror: b\u{1b}[2J\r\n")
    harness.writer.finish("end\nc\u{9b}")
    #expect(harness.read(until: "end") == [#"user a\nerror: b\x1b[2J\r"#, #"end\nc\u009b"#])
  }

  @Test("a descriptor that does not block loses nothing")
  func nonBlocking() throws {
    let harness = try PipeHarness()
    let flags = fcntl(harness.writeEnd, F_GETFL)
    try #require(fcntl(harness.writeEnd, F_SETFL, flags | O_NONBLOCK) == 0)
    for number in 0..<3000 { harness.writer.write(Self.line(number)) }
    harness.writer.write("end\n")
    #expect(harness.read(until: "end").count == 3001)
  }

  @Test("writing to a closed pipe neither crashes nor hangs")
  func noReader() throws {
    let harness = try PipeHarness()
    harness.closeReader()
    harness.writer.write("nobody hears this\n")
    harness.writer.finish()
  }
}
