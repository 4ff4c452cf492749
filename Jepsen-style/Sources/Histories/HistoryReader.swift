/// A streaming parser for histories in any supported format.
///
/// Buffers at most one event (`Limits.recordBytes`). Stops at the first error, because skipping a
/// line would change the history's meaning.
public struct HistoryReader {
  /// The detected format, or nil until enough bytes have arrived.
  public private(set) var format: HistoryFormat?
  /// The number of events emitted so far.
  public private(set) var count = 0

  private var head: [UInt8] = []
  private var splitter: HistoryRecordSplitter?

  public init() {}

  /// Parses the next chunk of input, calling `receive` with each complete event and its starting
  /// line.
  public mutating func read(
    _ bytes: some Sequence<UInt8>,
    _ receive: (HistoryEvent, _ line: Int) throws(HistoryError) -> Void
  ) throws(HistoryError) {
    for byte in bytes {
      guard splitter == nil else {
        try feed(byte, receive)
        continue
      }
      head.append(byte)
      guard head.count <= Limits.recordBytes else {
        throw .tooLarge(line: 1, reason: "over \(Limits.recordBytes) blank bytes")
      }
      guard let found = byte.isBlank ? nil : HistoryFormat.recognized(in: head) else { continue }
      try begin(found, receive)
    }
  }

  /// Signals the end of input, and parses a final line that has no newline.
  public mutating func finish(
    _ receive: (HistoryEvent, _ line: Int) throws(HistoryError) -> Void
  ) throws(HistoryError) {
    if splitter == nil {
      guard head.contains(where: { !$0.isBlank }) else { return }
      try begin(.edn, receive)
    }
    if let record = try splitter?.finish() { try emit(record, receive) }
  }

  private mutating func begin(
    _ format: HistoryFormat, _ receive: (HistoryEvent, Int) throws(HistoryError) -> Void
  ) throws(HistoryError) {
    self.format = format
    splitter = HistoryRecordSplitter(format: format)
    let first = head
    head = []
    for byte in first { try feed(byte, receive) }
  }

  private mutating func feed(
    _ byte: UInt8, _ receive: (HistoryEvent, Int) throws(HistoryError) -> Void
  ) throws(HistoryError) {
    if let record = try splitter?.feed(byte) { try emit(record, receive) }
  }

  private mutating func emit(
    _ record: HistoryRecordSplitter.Record,
    _ receive: (HistoryEvent, Int) throws(HistoryError) -> Void
  ) throws(HistoryError) {
    guard let event = try event(of: record) else { return }
    guard count < Limits.events else {
      throw .tooLarge(line: record.line, reason: "over \(Limits.events) events")
    }
    count += 1
    try receive(event, record.line)
  }

  // Parses one record. Returns nil if it holds only an EDN comment or a form discarded with `#_`.
  private func event(of record: HistoryRecordSplitter.Record) throws(HistoryError) -> HistoryEvent?
  {
    guard let format else { return nil }
    do throws(HistorySyntaxError) {
      switch format {
      case .ndjson: return try HistoryEvent(fields: HistoryValue(json: record.bytes))
      case .jepsenLog: return try JepsenLog.event(record.bytes)
      case .edn:
        var parser = EDNParser(record.bytes)
        guard let value = try parser.next() else { return nil }
        guard try parser.next() == nil, parser.isAtEnd else {
          throw HistorySyntaxError("more text after the event")
        }
        return try HistoryEvent(fields: value)
      }
    } catch {
      throw .malformed(line: record.line, reason: error.reason)
    }
  }
}
