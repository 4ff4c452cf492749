import BinaryCodec
internal import ClientServices
import FoundationEssentials
import Glibc
import JSONText
import Logging
import NIOPosix
internal import Synchronization

/// Writes one line of JSON per audit event to a rotating file. Writes run on a dedicated thread, so
/// a failing disk does not block the node.
final class AuditLog: AuditSink, Sendable {
  /// The file size at which the audit log is rotated. The current file and four rotated files are
  /// kept.
  private static let rotationBytes = 64 << 20
  private static let retainedFiles = 5
  /// The maximum number of bytes queued for writing (about 300,000 typical lines). Further events
  /// are dropped.
  private static let backlogBytes = 32 << 20

  private let path: String
  private let pool = NIOThreadPool(numberOfThreads: 1)
  private let log: Logger
  /// Bytes queued for writing, and the number of events dropped because the queue was full.
  private let backlog = Mutex((bytes: 0, dropped: 0))

  init(_ path: String, log: Logger) {
    self.path = path
    self.log = log
    pool.start()
  }

  /// Throws if the audit log cannot be opened for writing. A full disk is tolerated, so that the
  /// node can still start.
  static func check(_ path: String) throws(StartError) {
    let file = open(path, O_CREAT | O_APPEND | O_WRONLY | O_CLOEXEC | O_NONBLOCK, 0o600)
    let code = errno
    if file >= 0 { close(file) }
    // Tolerate ENXIO too, which means that the path is a FIFO whose reader has not started yet.
    guard file < 0, ![ENOSPC, EDQUOT, ENXIO].contains(code) else { return }
    throw .unusable(
      "audit.file",
      reason: "cannot open \(path): \(String(cString: strerror(code))); its directory must exist, "
        + "and be writable for the node's user")
  }

  func stop() { pool.shutdownGracefully { _ in } }

  func record(_ event: AuditEvent) {
    var lines = Self.line(of: event)
    let dropped = backlog.withLock { [count = lines.count] backlog -> Int? in
      guard backlog.bytes < Self.backlogBytes else {
        backlog.dropped += 1
        return nil
      }
      defer { backlog = (backlog.bytes + count, 0) }
      return backlog.dropped
    }
    guard let dropped else { return }
    let count = lines.count
    if dropped > 0 {
      let action = "\(dropped) audit events were not logged, because the disk was too slow"
      log.error("audit.file: \(action)")
      lines = Self.line(of: AuditEvent(user: nil, action: action, outcome: "dropped")) + lines
    }
    pool.submit { [self, lines] _ in
      write(lines)
      backlog.withLock { $0.bytes -= count }
    }
  }

  private static func line(of event: AuditEvent) -> [UInt8] {
    var json = JSONWriter()
    json.beginObject()
    json.member("time_ms", UInt64(max(0, Date().timeIntervalSince1970) * 1000))
    json.name("user")
    if let user = event.user { json.value(user) } else { json.null() }
    json.member("asks", event.action)
    if let detail = event.detail { json.member("detail", detail) }
    func list(_ name: StaticString, _ text: (Bytes) -> String) {
      json.name(name)
      json.beginArray()
      for key in event.keys { json.value(text(key)) }
      json.endArray()
    }
    if !event.keys.isEmpty { list("keys") { String(decoding: $0, as: UTF8.self) } }
    if event.keys.contains(where: { String(validating: $0, as: UTF8.self) == nil }) {
      list("keys_b64") { Data($0).base64EncodedString() }
    }
    json.member("outcome", event.outcome)
    json.endObject()
    return json.bytes + [UInt8(ascii: "\n")]
  }

  private func write(_ line: [UInt8]) {
    let file = open(path, O_CREAT | O_APPEND | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else {
      return log.error(
        "cannot open \(path): \(String(cString: strerror(errno))); an audit event was not logged")
    }
    defer { close(file) }
    if Glibc.write(file, line, line.count) != line.count {
      log.error(
        "cannot write \(path): \(String(cString: strerror(errno))); an audit event was not logged")
    }
    if lseek(file, 0, SEEK_END) >= Self.rotationBytes { rotate() }
  }

  private func rotate() {
    for number in (1..<Self.retainedFiles - 1).reversed() {
      rename("\(path).\(number)", "\(path).\(number + 1)")
    }
    rename(path, path + ".1")
  }
}
