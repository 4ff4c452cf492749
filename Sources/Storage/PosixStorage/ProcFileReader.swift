internal import SystemPackage

/// Reads files in /proc (proc(5)), which report no size and are generated on demand.
package enum ProcFileReader {
  /// Returns the file's lines, or an empty array if it cannot be read.
  /// - Parameter shouldContinue: the file is read in chunks, and this closure receives one complete
  ///   line per chunk. Return false to stop reading.
  package static func lines(
    _ path: String, while shouldContinue: (Substring) -> Bool = { _ in true }
  )
    -> [Substring]
  {
    guard let file = try? FileDescriptor.open(path, .readOnly, options: .closeOnExec) else {
      return []
    }
    defer { try? file.close() }
    var bytes: [UInt8] = []
    while bytes.count < Limits.maxProcFileBytes {
      let chunk = [UInt8](unsafeUninitializedCapacity: 32 << 10) { buffer, count in
        count = (try? file.read(into: UnsafeMutableRawBufferPointer(buffer))) ?? 0
      }
      if chunk.isEmpty { break }
      bytes += chunk
      let completeLines = chunk.split(separator: UInt8(ascii: "\n")).dropFirst().dropLast()
      if let line = completeLines.last, !shouldContinue(String(decoding: line, as: UTF8.self)[...])
      {
        break
      }
    }
    return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
  }
}
