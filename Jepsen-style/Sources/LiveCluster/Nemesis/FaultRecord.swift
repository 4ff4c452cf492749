internal import JSONText

/// Whether an attempted fault took effect.
package enum FaultInjectionResult: Equatable, Sendable {
  /// The fault took effect, with the given evidence.
  case injected(String)
  /// The fault had no effect, for the given reason. The attempt does not count as a test of this
  /// fault kind.
  case notInjected(String)
}

/// One attempted fault, as recorded in `faults.ndjson`.
package struct FaultRecord: Equatable, Sendable {
  package let kind: NemesisKind
  /// A description of the fault for the log and the timeline.
  package let summary: String
  /// When the fault started, in nanoseconds since the start of the test run.
  package let from: UInt64
  package let to: UInt64
  package let injection: FaultInjectionResult

  package var isInjected: Bool { if case .injected = injection { true } else { false } }

  package init(
    kind: NemesisKind, summary: String, from: UInt64, to: UInt64, injection: FaultInjectionResult
  ) {
    self.kind = kind
    self.summary = summary
    self.from = from
    self.to = to
    self.injection = injection
  }

  /// The record as a JSON object, without a trailing newline.
  var json: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("nemesis", kind.rawValue)
    writer.member("what", summary)
    writer.member("from", from)
    writer.member("to", to)
    switch injection {
    case .injected(let evidence):
      writer.member("injected", true)
      writer.member("evidence", evidence)
    case .notInjected(let reason):
      writer.member("injected", false)
      writer.member("reason", reason)
    }
    writer.endObject()
    return writer.bytes
  }
}
