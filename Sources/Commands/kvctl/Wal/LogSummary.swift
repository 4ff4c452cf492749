internal import JSONText
internal import RaftTypes
internal import WriteAheadLog

/// The counts and problems that `wal verify` reports.
struct LogSummary: Equatable {
  private(set) var identity = ""
  private(set) var segments = 0
  private(set) var records = 0
  private(set) var entries = 0
  private(set) var snapshots = 0
  private(set) var first: LogPosition?
  private(set) var last: LogPosition?
  /// The file and offset of a torn write at the end of the log, if any.
  private(set) var tornTail: String?
  /// One line for each problem found in the directory.
  private(set) var problems: [String] = []
  /// Whether a later release wrote something that this one cannot check.
  private(set) var hasNewerFormat = false

  mutating func count(_ finding: LogInspectionResult) {
    if finding.isTrouble { problems.append(contentsOf: finding.dump(as: .simple).prefix(1)) }
    switch finding {
    case .identity(let found): identity = "\(found)"
    case .ballot, .faulty: break
    case .damage(let report): if report.isNewerFormat { hasNewerFormat = true }
    case .snapshot: snapshots += 1
    case .segment: segments += 1
    case .record(let record, let found):
      records += 1
      entries += found.count
      if first == nil { first = record.first }
      // A repair record replaces earlier corrupt entries, so it does not mark the end of the log.
      if !record.isFill { last = record.last }
    case .tornTail(let path, let offset): tornTail = "\(path) at byte \(offset)"
    }
  }

  var lines: [String] {
    var lines = [identity]
    let span = first.flatMap { first in last.map { "\(first) to \($0)" } } ?? "empty"
    lines.append(
      "log       \(NumberFormat.grouped(entries)) entries in \(NumberFormat.grouped(records)) "
        + "records and \(segments) segments: \(span)")
    lines.append("snapshots \(snapshots)")
    if let tornTail { lines.append("torn tail \(tornTail): the next start truncates it") }
    lines += problems.map { Terminal.styled($0, .red) }
    if problems.isEmpty { lines.append(Terminal.styled("sound", .green)) }
    return lines
  }

  var document: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("identity", identity)
    writer.member("segments", UInt64(segments))
    writer.member("records", UInt64(records))
    writer.member("entries", UInt64(entries))
    writer.member("snapshots", UInt64(snapshots))
    writer.member("first_index", first?.index.number ?? 0)
    writer.member("last_index", last?.index.number ?? 0)
    writer.name("torn_tail")
    if let tornTail { writer.value(tornTail) } else { writer.null() }
    writer.name("troubles")
    writer.beginArray()
    for problem in problems { writer.value(problem) }
    writer.endArray()
    writer.endObject()
    return writer.bytes
  }
}
