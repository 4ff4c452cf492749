internal import CProcess
internal import Glibc
internal import Synchronization

/// Writes a program's log lines on a thread of its own, so that a sleeping reader, a held terminal
/// or a slow disk stops nothing else.
///
/// Lines that find no room are counted, and a later line says how many are missing. A writer lives
/// as long as the process.
///
/// Control characters within a line are escaped, so that text from a client or a peer can neither
/// forge a line nor control the reader's terminal.
package final class LineWriter: TextOutputStream, Sendable {
  private struct Queue {
    var bytes: [UInt8] = []
    /// Lines that found no room behind these bytes.
    var missing = 0
    /// Whether the thread is writing.
    var isWriting = false

    var isEmpty: Bool { bytes.isEmpty && missing == 0 }

    mutating func closeGap(of program: String) {
      guard missing > 0 else { return }
      let words = "log lines were dropped, because the log's reader was too slow"
      bytes.append(contentsOf: "\(program): \(missing) \(words)\n".utf8)
      missing = 0
    }
  }

  private let program: String
  private let descriptor: Int32
  private let queue = Mutex(Queue())
  /// The thread sleeps on it; raised when a line comes into the empty queue.
  nonisolated(unsafe) private let arrivals = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

  /// - Parameters:
  ///   - program: its name, at the head of what the writer says by itself.
  ///   - descriptor: where the lines go.
  package init(program: String, to descriptor: Int32 = STDERR_FILENO) {
    self.program = program
    self.descriptor = descriptor
    sem_init(arrivals, 0, 0)
    let code = process_start_thread(
      "lines",
      { context in
        if let context { Unmanaged<LineWriter>.fromOpaque(context).takeRetainedValue().run() }
        return nil
      }, Unmanaged.passRetained(self).toOpaque())
    precondition(code == 0, "pthread_create for the lines of \(program): errno \(code)")
  }

  /// Queues one line, with or without its final line feed. Never waits.
  package func write(_ line: String) { add(line, beyond: false) }

  /// Hands over a last line, also where there is no room, and returns once all is written, or
  /// nobody has taken it for a second.
  package func finish(_ last: String = "") {
    if !last.isEmpty { add(last, beyond: true) }
    for _ in 0..<Limits.patienceInMilliseconds {
      if queue.withLock({ $0.isEmpty && !$0.isWriting }) { return }
      usleep(1000)
    }
  }

  private func add(_ text: String, beyond: Bool) {
    let feed = UInt8(ascii: "\n")
    let content = text.utf8.dropLast(text.utf8.last == feed ? 1 : 0)
    let line = ControlCharacters.escape(content, keepingLayout: false) + [feed]
    let isFirst = queue.withLock { queue in
      defer { put(line, into: &queue, beyond: beyond) }
      return queue.isEmpty
    }
    if isFirst { sem_post(arrivals) }
  }

  private func put(_ line: [UInt8], into queue: inout Queue, beyond: Bool) {
    if beyond {
      queue.closeGap(of: program)
    } else if queue.missing > 0 || queue.bytes.count + line.count > Limits.queueBytes {
      // After the first missing line all are missing, until one line has said how many.
      queue.missing += 1
      return
    }
    queue.bytes.append(contentsOf: line)
  }

  private func run() {
    while true {
      while sem_wait(arrivals) != 0 {}
      let bytes = queue.withLock { queue in
        queue.closeGap(of: program)
        queue.isWriting = true
        defer { queue.bytes = [] }
        return queue.bytes
      }
      writeOut(bytes)
      queue.withLock { $0.isWriting = false }
    }
  }

  /// Whole lines at a time, as far as they fit into a piece.
  private func writeOut(_ bytes: [UInt8]) {
    var rest = bytes[...]
    while !rest.isEmpty {
      var piece = rest.prefix(Limits.pieceBytes)
      if piece.count < rest.count, let end = piece.lastIndex(of: UInt8(ascii: "\n")) {
        piece = piece[...end]
      }
      let count = piece.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      if count >= 0 {
        rest = rest.dropFirst(count)
      } else if errno == EAGAIN {
        // Another process that shares the descriptor may have made it non-blocking.
        var wanted = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        poll(&wanted, 1, -1)
      } else if errno != EINTR {
        // The reader is gone.
        return
      }
    }
  }
}
