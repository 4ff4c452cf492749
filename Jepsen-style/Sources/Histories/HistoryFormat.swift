/// A file format for histories.
public enum HistoryFormat: Hashable, Sendable, CaseIterable {
  /// One JSON object per line: `{"process":0,"type":"invoke","f":"write","key":"x","value":4}`.
  case ndjson
  /// One EDN map per event, optionally all in one vector: `{:process 0, :type :invoke, :f :write,
  /// :value 4}`.
  case edn
  /// Jepsen's console log: `INFO  jepsen.util - 0 :invoke :write 4`. It cannot represent keys or
  /// times.
  case jepsenLog

  /// Detects the format from the first non-blank characters. Returns nil if more input is needed.
  ///
  /// Input that starts with `{"` is JSON, and input that starts with `{:` is EDN. Unrecognized
  /// input is treated as a Jepsen log, so that the Jepsen log parser reports the invalid line.
  static func recognized(in head: [UInt8]) -> HistoryFormat? {
    var significant = head.drop { $0.isBlank || $0 == UInt8(ascii: ",") }
    guard let first = significant.popFirst() else { return nil }
    switch first {
    case UInt8(ascii: "["), UInt8(ascii: "("), UInt8(ascii: "#"), UInt8(ascii: ";"):
      return .edn
    case UInt8(ascii: "{"):
      guard let second = significant.first(where: { !$0.isBlank }) else { return nil }
      return second == UInt8(ascii: "\"") ? .ndjson : .edn
    default: return .jepsenLog
    }
  }
}

extension UInt8 {
  var isBlank: Bool { self == 0x20 || (0x09...0x0d).contains(self) }
  var isDigit: Bool { (0x30...0x39).contains(self) }
}
