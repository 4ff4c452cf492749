internal import CProcess
internal import Glibc
internal import NIOCore

/// The pipe of a `LoopMailbox`. Both ends stay open until the last reference is released, so a
/// write never raises SIGPIPE or reaches a reused descriptor.
final class WakeupPipe: Sendable {
  let readEnd: Int32
  private let writeEnd: Int32

  init() throws {
    var ends: [Int32] = [-1, -1]
    let code = process_open_pipe(&ends)
    guard code == 0 else { throw IOError(errnoCode: code, reason: "pipe2") }
    (readEnd, writeEnd) = (ends[0], ends[1])
  }

  deinit {
    close(readEnd)
    close(writeEnd)
  }

  func wake() {
    var byte: UInt8 = 0
    // The pipe holds at most one byte, so it cannot be full.
    withExtendedLifetime(self) { while write(writeEnd, &byte, 1) < 0, errno == EINTR {} }
  }
}
