import BinaryCodec
import ClientProtocol
import Foundation
import Glibc
import JSONText
import Logging
import NIOPosix

/// Who changed what through this node, and who was refused: a line of JSON each, in a file that
/// rotates. Written on a thread of its own; a disk that fails stops nothing else.
final class AuditLog: Sendable {
  /// The file and four before it are kept.
  private static let bytesOfFile = 64 << 20
  private static let files = 5

  private let path: String
  private let pool = NIOThreadPool(numberOfThreads: 1)
  private let log: Logger

  init(_ path: String, log: Logger) {
    self.path = path
    self.log = log
    pool.start()
  }

  /// Throws unless the file can be written. A full disk does not keep a node from starting.
  static func check(_ path: String) throws(StartFault) {
    let file = open(path, O_CREAT | O_APPEND | O_WRONLY | O_CLOEXEC | O_NONBLOCK, 0o600)
    let code = errno
    if file >= 0 { close(file) }
    // ENXIO: a FIFO whose reader has not started yet.
    guard file < 0, ![ENOSPC, EDQUOT, ENXIO].contains(code) else { return }
    throw .unusable(
      "audit.file",
      reason: "cannot open \(path): \(String(cString: strerror(code))); its directory must exist, "
        + "and be writable for the node's user")
  }

  func stop() { pool.shutdownGracefully { _ in } }

  /// - Parameters:
  ///   - user: nil: nobody, or the node does not know who.
  ///   - deed: what was asked for, without any value.
  ///   - error: why it was refused; nil: it was done.
  func note(_ user: String?, _ deed: String, _ error: ClientError?, keys: [Bytes] = []) {
    var json = JSONWriter()
    json.beginObject()
    json.member("time_ms", UInt64(max(0, Date().timeIntervalSince1970) * 1000))
    json.name("user")
    if let user { json.value(user) } else { json.null() }
    json.member("asks", deed)
    if !keys.isEmpty {
      json.name("keys")
      json.beginArray()
      for key in keys.prefix(100) { json.value(String(decoding: key.prefix(1024), as: UTF8.self)) }
      json.endArray()
    }
    json.member("outcome", error?.code.rawValue ?? "done")
    json.endObject()
    let line = json.bytes + [UInt8(ascii: "\n")]
    pool.submit { [self] _ in write(line) }
  }

  private func write(_ line: [UInt8]) {
    let file = open(path, O_CREAT | O_APPEND | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else { return log.error("cannot open \(path): errno \(errno)") }
    defer { close(file) }
    if Glibc.write(file, line, line.count) != line.count {
      log.error("cannot write \(path): errno \(errno)")
    }
    if lseek(file, 0, SEEK_END) >= Self.bytesOfFile { rotate() }
  }

  private func rotate() {
    for number in (1..<Self.files - 1).reversed() {
      rename("\(path).\(number)", "\(path).\(number + 1)")
    }
    rename(path, path + ".1")
  }
}
