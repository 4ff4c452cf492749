internal import CProcess
internal import Glibc

/// A pipe for a child's output, of which only the start of the last line that is not blank is kept.
package final class OutputTail {
  let descriptor: Int32
  private let lineBytes: Int
  private var line: [UInt8] = []
  private var isLineComplete = true

  package init?(lineBytes: Int) {
    let descriptor = child_open_output()
    guard descriptor >= 0 else { return nil }
    (self.descriptor, self.lineBytes) = (descriptor, lineBytes)
  }

  deinit { close(descriptor) }

  /// Has no control characters, so it is safe on a terminal.
  package var lastLine: String {
    let scalars = String(decoding: line, as: UTF8.self).unicodeScalars
    return scalars.map { $0.properties.generalCategory == .control ? " " : String($0) }.joined()
  }

  /// Reads without blocking, and at most one full pipe, so that a flood cannot hold up the caller.
  package func drain() {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 1 << 16) { buffer in
      let count = read(descriptor, buffer.baseAddress, buffer.count)
      for byte in buffer.prefix(max(0, count)) {
        if byte == 0x0A || byte == 0x0D {
          isLineComplete = true
        } else if isLineComplete, byte > 0x20 {
          line.removeAll(keepingCapacity: true)
          line.append(byte)
          isLineComplete = false
        } else if !isLineComplete, line.count < lineBytes {
          line.append(byte)
        }
      }
    }
  }
}
