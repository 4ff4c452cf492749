internal import CProcess
internal import Glibc
internal import Synchronization

/// Writes log lines on a dedicated thread, so that a stalled reader, paused terminal or slow disk
/// blocks nothing else.
///
/// If the queue is full, lines are dropped and their count is logged later. A writer lives as long
/// as the process.
///
/// Control characters are escaped, so that text from a client or peer can neither forge a line nor
/// control the reader's terminal.
package final class BackgroundLogWriter: TextOutputStream, Sendable {
  private struct Queue {
    var bytes: [UInt8] = []
    /// The number of log lines dropped since the last line that fit in the queue.
    var dropped = 0
    /// When the thread began its current write, if it is writing.
    var writingSince: SuspendingClock.Instant?

    var isEmpty: Bool { bytes.isEmpty && dropped == 0 }

    mutating func reportDropped(of program: String) {
      guard dropped > 0 else { return }
      let message = "log lines were dropped, because the log's reader was too slow"
      bytes.append(contentsOf: "\(program): \(dropped) \(message)\n".utf8)
      dropped = 0
    }
  }

  private let program: String
  private let descriptor: Int32
  private let queue = Mutex(Queue())
  /// Wakes the writer thread when the queue becomes non-empty.
  nonisolated(unsafe) private let wakeup = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

  /// - Parameters:
  ///   - program: the prefix of the writer's own messages.
  ///   - descriptor: the output file descriptor.
  package init(program: String, to descriptor: Int32 = STDERR_FILENO) {
    self.program = program
    self.descriptor = descriptor
    sem_init(wakeup, 0, 0)
    let code = process_start_thread(
      "lines",
      { context in
        if let context {
          Unmanaged<BackgroundLogWriter>.fromOpaque(context).takeRetainedValue().run()
        }
        return nil
      }, Unmanaged.passRetained(self).toOpaque())
    precondition(code == 0, "pthread_create for the lines of \(program): errno \(code)")
  }

  /// Whether a write to the output has made no progress for `Limits.blockedWriteThreshold`.
  package var isBlocked: Bool {
    queue.withLock(\.writingSince).map { $0.duration(to: .now) >= Limits.blockedWriteThreshold }
      ?? false
  }

  /// Queues one line, with or without its final line feed. Never waits.
  package func write(_ line: String) { add(line, ignoringLimit: false) }

  /// Queues a final line even if the queue is full, then waits up to a second for the queue to
  /// drain.
  package func finish(_ last: String = "") {
    if !last.isEmpty { add(last, ignoringLimit: true) }
    for _ in 0..<Limits.exitFlushTimeoutMilliseconds {
      if queue.withLock({ $0.isEmpty && $0.writingSince == nil }) { return }
      usleep(1000)
    }
  }

  private func add(_ text: String, ignoringLimit: Bool) {
    let feed = UInt8(ascii: "\n")
    let content = text.utf8.dropLast(text.utf8.last == feed ? 1 : 0)
    let line = ControlCharacterEscaper.escape(content, keepingLayout: false) + [feed]
    let isFirst = queue.withLock { queue in
      defer { put(line, into: &queue, ignoringLimit: ignoringLimit) }
      return queue.isEmpty
    }
    if isFirst { sem_post(wakeup) }
  }

  private func put(_ line: [UInt8], into queue: inout Queue, ignoringLimit: Bool) {
    if ignoringLimit {
      queue.reportDropped(of: program)
    } else if queue.dropped > 0 || queue.bytes.count + line.count > Limits.queueBytes {
      // Once a line has been dropped, drop all later lines too until the writer thread has reported
      // how many were lost.
      queue.dropped += 1
      return
    }
    queue.bytes.append(contentsOf: line)
  }

  private func run() {
    while true {
      while sem_wait(wakeup) != 0 {}
      let bytes = queue.withLock { queue in
        queue.reportDropped(of: program)
        queue.writingSince = .now
        defer { queue.bytes = [] }
        return queue.bytes
      }
      writeOut(bytes)
      queue.withLock { $0.writingSince = nil }
    }
  }

  /// Writes in chunks that end on line boundaries where possible.
  private func writeOut(_ bytes: [UInt8]) {
    var rest = bytes[...]
    while !rest.isEmpty {
      var chunk = rest.prefix(Limits.chunkBytes)
      if chunk.count < rest.count, let end = chunk.lastIndex(of: UInt8(ascii: "\n")) {
        chunk = chunk[...end]
      }
      let count = chunk.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      if count >= 0 {
        rest = rest.dropFirst(count)
        queue.withLock { $0.writingSince = .now }
      } else if errno == EAGAIN {
        // Wait until the descriptor is writable. Another process that shares the descriptor may
        // have made it non-blocking.
        var wanted = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        poll(&wanted, 1, -1)
      } else if errno != EINTR {
        // Discard the remaining bytes on any other write error, such as a closed pipe.
        return
      }
    }
  }
}
