import Testing

@testable import WriteAheadLog

@Suite("Log error messages")
struct ErrorMessageTests {
  @Test("damage names file, offset, finding and remedy")
  func damage() {
    let error = LogError.damaged(
      CorruptionReport(path: "wal/3.log", offset: 4224, finding: "is bad"))
    #expect("\(error)" == "wal/3.log at byte 4224: is bad; \(CorruptionReport.rejoin)")
  }

  @Test("every error message names its cause")
  func all() {
    let errors: [(LogError, String)] = [
      (.poisoned(.io(path: "wal/1.log", operation: "fdatasync", code: 5)), "fdatasync"),
      (.diskFull(path: "reserve"), "full"),
      (.unsupportedVersion(path: "ballot", found: 2, supported: 1), "version 2"),
      (.foreign(path: "ballot", found: "node n2", expected: "node n1"), "n2"),
      (.alreadyFormatted(found: ["wal"]), "wal"),
      (.file(.notFound(path: "identity")), "identity: no such file"),
    ]
    for (error, part) in errors { #expect("\(error)".contains(part)) }
  }
}
