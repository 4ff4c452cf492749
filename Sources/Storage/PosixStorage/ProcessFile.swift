internal import SystemPackage

/// A file of /proc (proc(5)), which has no size and is made as it is read.
public enum ProcessFile {
  /// Its lines; none when it cannot be read.
  /// - Parameter goesOn: asked of a whole line now and then; reading ends when it says no.
  public static func lines(_ path: String, while goesOn: (Substring) -> Bool = { _ in true })
    -> [Substring]
  {
    guard let file = try? FileDescriptor.open(path, .readOnly, options: .closeOnExec) else {
      return []
    }
    defer { try? file.close() }
    var bytes: [UInt8] = []
    while bytes.count < Limits.processFile {
      let piece = [UInt8](unsafeUninitializedCapacity: 32 << 10) { buffer, count in
        count = (try? file.read(into: UnsafeMutableRawBufferPointer(buffer))) ?? 0
      }
      if piece.isEmpty { break }
      bytes += piece
      let whole = piece.split(separator: UInt8(ascii: "\n")).dropFirst().dropLast()
      if let line = whole.last, !goesOn(String(decoding: line, as: UTF8.self)[...]) { break }
    }
    return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
  }
}
