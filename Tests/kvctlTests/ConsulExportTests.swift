import AdminSupport
import BinaryCodec
import JSONText
import Synchronization
import Testing

@testable import DataTransfer
@testable import kvctl

@Suite("kvctl load: Consul exports")
struct ConsulExportTests {
  private final class WarningRecorder: ProgressMonitor {
    let all = Mutex<[String]>([])
    var isInterrupted: Bool { false }

    func update(share: Double?, _ text: @autoclosure () -> String) {}
    func clear() {}
    func warn(_ message: String) { all.withLock { $0.append(message) } }
    func stopPolling() {}
  }

  private static let host = #"{"key":"shop/host","flags":0,"value":"ZGIuaW50ZXJuYWw="}"#
  private static let directory = #"{"key":"a \"}{\\/","flags":0,"value":""}"#
  private static let expected = ["shop/host=db.internal", #"a "}{\/="#]

  private let warnings = WarningRecorder()

  private func read(
    _ text: String, _ suffix: String = ".json",
    _ options: RecordParsingOptions = RecordParsingOptions()
  ) throws -> [String] {
    let file = try TemporaryFile(Array(text.utf8), suffix: suffix)
    var source = InputRecordStream(try TextFileReader(file.path), options, monitor: warnings)
    try source.check()
    var found: [String] = []
    while let record = try source.next() {
      found.append(String(decoding: record.key + "=".utf8 + record.value, as: UTF8.self))
    }
    return found
  }

  private func rejection(
    _ text: String, _ suffix: String = ".json",
    _ options: RecordParsingOptions = RecordParsingOptions()
  ) -> String {
    #expect(throws: CommandFailure.self) { try read(text, suffix, options) }?.message ?? ""
  }

  @Test("an export is recognized and decoded in any layout", arguments: [".json", ".txt"])
  func layouts(suffix: String) throws {
    for space in ["", "\n\t", "\r\n  "] {
      let text = "[\(space)\(Self.host),\(space)\(Self.directory)\(space)]\(space)"
      #expect(try read(text, suffix) == Self.expected)
    }
    #expect(try read("[]\n", suffix) == [])
    #expect(try read("[\(Self.host)]", suffix, RecordParsingOptions(expectsJSON: true)).count == 1)
    let api = #"[{"LockIndex":0,"Key":"a","Flags":0,"Value":null,"CreateIndex":7}]"#
    #expect(try read(api, suffix) == ["a="])
  }

  @Test("records one per line are ambiguous, so they need --format")
  func lines() throws {
    let text = "\(Self.host)\n\(Self.directory)\n"
    #expect(rejection(text).contains("--format consul"))
    #expect(rejection(text, ".txt").contains("--format consul"))
    #expect(
      rejection(text, ".txt", RecordParsingOptions(expectsJSON: true)).contains("--format consul"))
    #expect(rejection(#"{"Key":"a","Flags":0,"Value":"YQ=="}"#).contains("--format consul"))
    #expect(try read(text, ".json", RecordParsingOptions(format: .consul)) == Self.expected)
    #expect(warnings.all.withLock { $0.isEmpty })
    let verbatim = try read(text, ".json", RecordParsingOptions(format: .ndjson))
    #expect(verbatim.first == "shop/host=ZGIuaW50ZXJuYWw=")
    #expect(warnings.all.withLock { $0.count == 1 && $0[0].contains("base64") })
  }

  @Test("other records with a field named flags are not decoded")
  func otherRecords() throws {
    #expect(try read(#"{"key":"a","flags":1,"value":"not base64"}"#) == ["a=not base64"])
    let owned = #"{"key":"a","flags":1,"value":"true","owner":"ann"}"#
    #expect(try read(owned) == ["a=true"])
    #expect(rejection("[\(owned)]").contains("jq -c"))
  }

  @Test("dropped flags cause one warning")
  func flags() throws {
    let record = #"{"key":"a","flags":42,"value":"YQ=="}"#
    #expect(try read("[\(record),\(record)]") == ["a=a", "a=a"])
    #expect(warnings.all.withLock { $0.count == 1 && $0[0].contains("flags 42") })
  }

  @Test("an export that is cut off anywhere is rejected")
  func truncation() {
    let text = "[\(Self.host),\n\(Self.directory)]"
    for length in 1..<text.count {
      let message = rejection(
        String(text.prefix(length)), ".json", RecordParsingOptions(format: .consul))
      #expect(message.contains("truncated"), "after \(length) bytes")
    }
  }

  @Test(
    "an invalid record is rejected with its line",
    arguments: [
      (#",{"key":"b","flags":0,"value":"plain text"}"#, "not base64"),
      (#",{"key":"b","flags":0}"#, "missing field"), (#",{"key":"","value":""}"#, "empty"),
      (#",{"key":"b","value":"","namespace":"team"}"#, "namespaces"),
      (#"{"key":"b","value":""}"#, "unexpected '{'"), (",", "unexpected ']'"),
    ])
  func invalid(second: String, advice: String) {
    let message = rejection("[\(Self.host)\n\(second)]")
    #expect(message.contains("line 2") && message.contains(advice), "\(message)")
  }

  @Test("a load resumes in the middle of a line, across reads of the file")
  func resumes() throws {
    let value = String(
      decoding: Base64.encoded(Bytes(repeating: 0xff, count: 200_000)), as: UTF8.self)
    let records = (0..<8).map { #"{"key":"ü\#($0)","flags":0,"value":"\#(value)"}"# }
    let file = try TemporaryFile(Array("[\(records.joined(separator: ","))]".utf8), suffix: ".json")
    var first = InputRecordStream(try TextFileReader(file.path), RecordParsingOptions())
    var position = InputPosition()
    for _ in 0..<7 { position = try first.next()?.end ?? position }
    var second = InputRecordStream(try TextFileReader(file.path), RecordParsingOptions())
    try second.skip(to: position)
    let last = try second.next()
    #expect(last?.key == Bytes("ü7".utf8) && last?.value.count == 200_000)
  }
}
