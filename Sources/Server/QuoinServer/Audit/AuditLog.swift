import BinaryCodec
internal import ClientProtocol
internal import ClientServices
import FoundationEssentials
import Glibc
import JSONText
import Logging
import NIOCore
import NodeRuntime
import ProcessSupport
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

  private let file: ExternalPath
  private var path: String { file.path }
  private let lastError = Mutex<(text: String, isOpenFailure: Bool)?>(nil)
  private let log: Logger
  /// Bytes queued for writing, and the number of events lost since the last line.
  private let backlog = Mutex((bytes: 0, dropped: 0))

  init(_ path: String, log: Logger) {
    file = ExternalPath(path)
    self.log = log
  }

  /// Why events do not reach the file, if they do not.
  var problem: String? { file.isHung ? file.timeout.description : lastError.withLock { $0?.text } }

  /// Keeps `problem` current while there are no events.
  func probe() {
    guard !file.isHung else { return }
    file.submit { [self] in
      _ = access(path, W_OK)
      guard lastError.withLock({ $0?.isOpenFailure == true }), findProblem() == nil else { return }
      lastError.withLock { $0 = nil }
    }
  }

  /// Throws if the file cannot be opened for writing, and returns false if it does not respond.
  func check() throws(StartError) -> Bool {
    let reason: String?
    do { reason = try file.wait(for: findProblem) } catch { return false }
    if let reason { throw .unusable("audit.file", reason: reason) }
    return true
  }

  /// Keeps `clientGate` closed until the file can be opened.
  func hold(_ clientGate: ClientGate, on loop: any EventLoop) {
    clientGate.set(file.timeout.description, with: .auditLog)
    poll(clientGate, on: loop)
  }

  private func poll(_ clientGate: ClientGate, on loop: any EventLoop) {
    file.check(on: loop, findProblem) { problem in
      clientGate.set(problem, with: .auditLog)
      guard problem != nil else { return }
      loop.assumeIsolated().scheduleTask(in: .seconds(1)) { self.poll(clientGate, on: loop) }
    }
  }

  /// A full disk is tolerated, so that the node can still start.
  @Sendable private func findProblem() -> String? {
    let file = open(path, O_CREAT | O_APPEND | O_WRONLY | O_CLOEXEC | O_NONBLOCK, 0o600)
    let code = errno
    if file >= 0 { close(file) }
    // Tolerate ENXIO too, which means that the path is a FIFO whose reader has not started yet.
    guard file < 0, ![ENOSPC, EDQUOT, ENXIO].contains(code) else { return nil }
    return "cannot open \(path): \(String(cString: strerror(code))); its directory must exist, "
      + "and be writable for the node's user"
  }

  /// Blocks until the queued events are written, or the file's timeout has passed.
  func flush() {
    do { try file.wait {} } catch { log.error("the last audit events were not logged: \(error)") }
  }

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
      let action =
        "\(dropped) audit events were not logged, because the file failed or was too slow"
      log.error("audit.file: \(action)")
      lines = Self.line(of: AuditEvent(user: nil, action: action, outcome: "dropped")) + lines
    }
    file.submit { [self, lines] in
      let error = write(lines)
      if let error { log.error("\(error.text); an audit event was not logged") }
      lastError.withLock { $0 = error }
      backlog.withLock { $0 = ($0.bytes - count, $0.dropped + (error == nil ? 0 : dropped + 1)) }
    }
  }

  private static func line(of event: AuditEvent) -> [UInt8] {
    var json = JSONWriter()
    json.beginObject()
    json.member("time_ms", UInt64(max(0, Date().timeIntervalSince1970) * 1000))
    json.name("user")
    if let user = event.user { json.value(user) } else { json.null() }
    if let address = event.address { json.member("address", address) }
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
    if let revision = event.revision { json.member("revision", revision.number) }
    json.member("outcome", event.outcome)
    json.endObject()
    return json.bytes + [UInt8(ascii: "\n")]
  }

  /// Returns the error, if any.
  private func write(_ line: [UInt8]) -> (text: String, isOpenFailure: Bool)? {
    let file = open(path, O_CREAT | O_APPEND | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else {
      return ("cannot open \(path): \(String(cString: strerror(errno)))", true)
    }
    defer { close(file) }
    let isWritten = Glibc.write(file, line, line.count) == line.count
    let error =
      isWritten ? nil : ("cannot write \(path): \(String(cString: strerror(errno)))", false)
    if lseek(file, 0, SEEK_END) >= Self.rotationBytes { rotate() }
    return error
  }

  private func rotate() {
    for number in (1..<Self.retainedFiles - 1).reversed() {
      rename("\(path).\(number)", "\(path).\(number + 1)")
    }
    rename(path, path + ".1")
  }
}
