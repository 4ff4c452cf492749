internal import Glibc

/// Incrementally reads the write results that `faultlab probe` appends to a file.
final class WriteProbeLogReader {
  private let descriptor: Int32
  private var partialLine: [UInt8] = []
  private(set) var probes: [WriteProbeResult] = []

  init(_ path: String) throws(HarnessError) {
    descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw TextFile.failure("open", path) }
  }

  deinit { close(descriptor) }

  /// Reads the lines appended since the last call.
  func refresh() {
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while case let count = read(descriptor, &buffer, buffer.count), count > 0 {
      partialLine += buffer[..<count]
    }
    guard let end = partialLine.lastIndex(of: UInt8(ascii: "\n")) else { return }
    let text = String(decoding: partialLine[...end], as: UTF8.self)
    partialLine.removeFirst(end + 1)
    probes += text.split(separator: "\n").compactMap { WriteProbeResult(line: $0) }
  }

  /// Discards the probes that completed before `time`.
  func discard(before time: UInt64) { probes.removeAll { $0.end < time } }
}
