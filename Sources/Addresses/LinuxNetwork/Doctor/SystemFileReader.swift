import Glibc

/// Reads small status files under /proc and /run.
enum SystemFileReader {
  /// The file's contents, or nil if it is missing or unreadable.
  static func read(_ path: String) -> String? { try? contents(of: path) }

  static func contents(of path: String) throws(NetworkError) -> String {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw .system("read \(path)", errno) }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var page = [UInt8](repeating: 0, count: Int(getpagesize()))
    while bytes.count < Limits.maxHostFileBytes {
      let count = Glibc.read(descriptor, &page, page.count)
      guard count >= 0 else { throw .system("read \(path)", errno) }
      if count == 0 { return String(decoding: bytes, as: UTF8.self) }
      bytes += page[..<count]
    }
    throw .system("read \(path)", EFBIG)
  }

  /// Parses a file that contains a single integer.
  static func number(_ path: String) -> Int? {
    read(path)?.split(whereSeparator: \.isWhitespace).first.flatMap { Int($0) }
  }
}
