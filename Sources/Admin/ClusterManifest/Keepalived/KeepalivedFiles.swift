package import AdminSupport
internal import Glibc

/// The files that a keepalived.conf can include. Tests replace the file system.
package struct KeepalivedFiles {
  let matching: (_ pattern: String) -> [String]
  let read: (_ path: String) throws(CommandFailure) -> String

  package init(
    matching: @escaping (String) -> [String],
    read: @escaping (String) throws(CommandFailure) -> String
  ) {
    (self.matching, self.read) = (matching, read)
  }

  package static var local: Self { Self(matching: regularFiles, read: contents) }

  /// Comments are often in a legacy encoding, so invalid UTF-8 is no error.
  package static func contents(_ path: String) throws(CommandFailure) -> String {
    var reader = try TextFileReader(path, monitor: NoOpProgressMonitor())
    return String(decoding: try reader.readAll(limit: Limits.keepalivedBytes), as: UTF8.self)
  }

  private static func regularFiles(_ pattern: String) -> [String] {
    var found = glob_t()
    defer { globfree(&found) }
    guard glob(pattern, GLOB_BRACE, nil, &found) == 0 else { return [] }
    return (0..<Int(found.gl_pathc)).compactMap { found.gl_pathv[$0].map { String(cString: $0) } }
      .filter(InputFile.canBeReread)
  }
}
